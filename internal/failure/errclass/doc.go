// Package errclass classifies errors, so that components can decide whether to retry or reject a
// request, or which status to reply with. HTTP, gRPC, feeds, projections and sagas use it.
//
// # Guarantees
//
//   - An error that wraps several errors is given the most cautious class: a write in doubt is
//     never "not done".
//   - The error of an ask is never "not done" once a handler has received the request; see package
//     asks.
//   - An application's own error is [Permanent], unless it wraps an error of another class.
//   - Every exported error of Troupe has a class. A test in internal/failure/clusterclass_test.go
//     fails for a new error without one.
//
// Errors of higher layers are identified by their names from codec.NewError, so they keep their
// class on other nodes. Package clusterclass adds the errors of the cluster.
package errclass

// Package errclass classifies errors, for every component that retries, rejects or answers with a status: HTTP, gRPC,
// feeds, projections and sagas.
//
// # Guarantees
//
//   - An error that wraps several errors gets the class that claims the least: a write in doubt is never "not done".
//   - The error of an ask is never "not done" once a handler has had the request; see package askoutcome.
//   - An error of the application is [Permanent], unless it wraps an error of another class.
//   - Every exported error of Troupe has a class. A test in internal/local/clusterclass_test.go
//     fails for a new error without one.
//
// Errors of higher layers are identified by their names from codec.NewError, so they keep their class on other nodes.
// Package clusterclass adds the errors of the cluster.
package errclass

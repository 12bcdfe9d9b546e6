// Package httpapi is the HTTP API of the artifactstate example. It has one route for each
// operation, and uses JSON for requests and responses.
//
// Guarantees:
//
//   - A write request succeeds only after the entity has confirmed that its event is durable.
//   - A malformed request is refused with a problem document (RFC 9457) that names the field.
//     Unknown, duplicate or missing fields, wrong case and wrong types are all errors.
//   - No request hangs. If an entity doesn't answer within the ask timeout, the client receives a
//     503 with Retry-After, and from that moment on the entity refuses the command.
//   - There are limits on the size of bodies and headers, on the time to read and write them, and
//     on the number of requests in progress.
//
// The caller's [Entities] must return when its context is done. Config.Ready must return quickly,
// since orchestrators probe readiness often.
package httpapi

// The API reaches the cluster only through the Entities interface and the functions in Config, so
// it can be tested without a cluster. The handler of a route either writes a successful response or
// returns a Problem, which ServeHTTP writes.
//
// Start reading with api.go, then decode.go.

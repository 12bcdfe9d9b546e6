// Package httpapi is the HTTP API of the artifactstate example: JSON in, JSON out, one
// route for each operation.
//
// Guarantees:
//
//   - A set is answered with success only after the entity has confirmed that its event is
//     durable.
//   - A request that isn't well-formed in every detail is refused with a problem document
//     (RFC 9457) that names the field: unknown, duplicate or missing fields, wrong case and
//     wrong types are errors.
//   - Every request ends. If an entity doesn't answer within the ask timeout, the client
//     gets a 503 with Retry-After, and from that moment on the entity refuses the command.
//   - The cost of requests is limited: the size of bodies and headers, the time to read and
//     write them, and the number of requests in progress.
//
// Duties: [Entities] must obey its context, and the Ready function must answer quickly,
// since orchestrators call it often.
package httpapi

// Reading order: api.go, stats.go, decode.go, problem.go, trace.go, sampled.go.

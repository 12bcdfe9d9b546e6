// Package cql executes the statements of a Cassandra store, at the consistency levels QUORUM and
// SERIAL.
//
// # Guarantees
//
//   - A statement that fails for a temporary reason is repeated, on another Cassandra server if
//     there is one. While other servers work, a server that has failed receives no further
//     statements until it answers a probe.
//   - A slow statement isn't repeated while the other statements are about as slow, so that retries
//     don't add to an overload.
//   - Every call returns within the session's timeout, plus an allowance for a large statement.
//   - An error wraps persistence.ErrInDoubt if a conditional write may have been applied. Every
//     other error is the context's error, or wraps persistence.ErrClosed or
//     persistence.ErrUnavailable.
//
// # Duties
//
//   - Every statement must be harmless if it is executed twice, or long after its call has
//     returned.
package cql

// Session wraps the gocql driver and replaces its retry policy. Every call goes through
// Session.attempt, which retries with growing time limits and tracks whether a failed attempt may
// have reached a replica. Type latency decides when an attempt is slow enough to abandon. Type
// coordinators selects the Cassandra server for each attempt, and probes failed servers in the
// background. Each of these two types has its own mutex, which is never held during a request.
//
// Start reading with session.go, then attempts.go.

// Package access gives Troupe's components access to the unexported features of package actor. It
// returns the handles that internal/actors/handle declares, without allocating or locking, and
// provides [Direct] and [Port] for the operations that run for each message.
package access

// Package sendable implements actor.Observer.Unsendable. In tests, it finds messages, replies and
// errors that work locally, but couldn't be encoded if the receiving component, such as a
// singleton, ran on another node.
//
// A component obtains the system's [Check] when it starts:
//
//	check := access.System(sys).Sendable
//
// The Check is nil outside tests, so the cost per message is one comparison.
package sendable

// Design
//
// Checker encodes each request to a component, and remembers its sender in order to recognise and
// encode the replies. An error in a reply is wrapped instead, to detect calls of errors.Is and
// errors.As that would succeed only on the local node. Checker.mu is never held while a message is
// encoded or a problem is reported.
//
// Start reading with checker.go, then errors.go.

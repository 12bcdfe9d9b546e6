// Package sendable is the check behind actor.Observer.Unsendable: it finds the messages, replies and errors that
// couldn't be encoded if their component ran on another node.
//
// A component gets the system's [Check] when it starts:
//
//	check := access.System(sys).Sendable
//
// The Check is nil outside tests, so a message costs one comparison.
package sendable

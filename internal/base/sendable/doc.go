// Package sendable connects the components that may run on other nodes to the check behind
// actor.Observer.Unsendable.
//
// A component gets the system's [Check] when it starts:
//
//	check := access.System(sys).Sendable
//
// The Check is nil outside tests, so a message costs one comparison.
package sendable

// Package sendable connects the components that may run on other nodes to the check behind
// actor.Observer.Unsendable.
//
// A component gets the system's [Check] when it starts:
//
//	check, _ := actor.Extension(sys, sendable.Off)
//
// The Check is nil outside tests, so a message costs one comparison.
package sendable

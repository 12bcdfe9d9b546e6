// Package fsm provides finite state machines: actors that handle messages depending on
// their state.
//
// A [Definition] is a plain value that lists the states, with the message handler and the timeout
// of each. Spawn an actor with the definition's New method as the factory. Handlers access the
// running actor through a [Machine].
package fsm

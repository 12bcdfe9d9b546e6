// Package sched provides the goroutines, waits and timeouts of the management routes, in a form that
// also works in the simulator.
//
// In a real process, they are those of the standard library. They deliberately don't use the actor
// system's executor or clock: the routes must answer while the system is stuck or has stopped, and a
// health check that never returns must not delay its stop.
//
// In the simulator, only one function runs at a time, and it must block through the executor. A real
// goroutine would race with the simulation, and a real deadline means nothing on the virtual clock.
// There, the same functions use the system's executor and clock.
package sched

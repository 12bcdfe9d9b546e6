// Package shutdown runs the coordinated shutdown of an actor system. Package actor defines the
// phases and the public API, and contains this package's tests.
//
// # Guarantees
//
//   - The phases run at most once and in order; the tasks of a phase run concurrently.
//   - A phase outlasts its timeout only for a task that limits its own duration (see
//     [Budget.MarkSelfLimited]), or because of [Coordinator.Hold].
//   - The actors are stopped after the phases, even if a failure in a strict phase has skipped the
//     remaining phases.
//
// # The stop budget
//
// A [Budget] divides the total time for a graceful shutdown among the shutdown's stages. Package
// transit uses it to limit its waits for messages in transit. A Budget reads no clock; callers pass
// the current time.
//
//   - No stage uses the time that is reserved for later stages.
//   - If no total time is configured, no timeout is shortened.
//   - The deadline of a caller that waits for the shutdown neither shortens a timeout nor
//     interrupts a wait for messages in transit.
package shutdown

// Design
//
// Components add tasks to named phases, which Order sorts by their dependencies. Once the shutdown
// begins, one goroutine runs the phases, and starts a goroutine for each task. The Budget
// shortens the timeouts so that later phases still have time. All goroutines, timers and waits go
// through System, so the simulator can control them. Coordinator.mu is never held while a task
// runs, so a task may add tasks to later phases.
//
// Start reading with coordinator.go, then phase.go and hold.go.

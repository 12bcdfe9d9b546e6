// Package shutdown runs the coordinated shutdown of an actor system. Package actor defines the
// phases and the public API, and contains this package's tests.
//
// # Guarantees
//
//   - The phases run at most once and in order; the tasks of a phase run concurrently.
//   - A phase outlasts its timeout only for a task that limits its own duration (see
//     budget.Budget.MarkSelfLimited), or because of [Coordinator.Hold].
//   - The actors are stopped after the phases, even if a failure in a strict phase has skipped the
//     remaining phases.
package shutdown

// Design
//
// Components add tasks to named phases, which Order sorts by their dependencies. Once the shutdown
// begins, one goroutine runs the phases, and starts a goroutine for each task. Package budget
// shortens the timeouts so that later phases still have time. All goroutines, timers and waits go
// through System, so the simulator can control them. Coordinator.mu is never held while a task
// runs, so a task may add tasks to later phases.
//
// Start reading with coordinator.go, then phase.go and hold.go.

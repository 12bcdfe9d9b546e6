// Package shutdown runs the coordinated shutdown of an actor system. Package actor names the phases and has the exported methods,
// through which this package is tested.
//
// # Guarantees
//
//   - The phases run at most once and in order; the tasks of a phase run concurrently.
//   - Only a self-limited task or a hold makes a phase outlast its timeout.
//   - The actors stop after the phases, even if a strict phase has failed.
package shutdown

// Reading order: system.go, order.go, coordinator.go, phase.go, hold.go.

// Package ticks contains only tests. They move actors that have a warm state and whose timers start
// calls, and check the guarantee of package handoff: a state that arrives has seen every callback.
// Each program runs as an entity, as an entity of a whole shard, as a daemon's worker and as a
// singleton.
package ticks

// Start reading with leave_test.go. host_test.go has the actor that runs the programs.

// Package moves contains only tests. They generate random programs for entities, and check that
// moving shards doesn't change a program's outcome. Each simulator seed selects one program and one
// event that moves shards. The program runs twice: first undisturbed, as a control, and then with
// the event.
//
// The tests relax their requirements only for a forced move, in which the host is leaving or being
// drained:
//
//   - Each job is short enough to finish within one HandOffTimeout. The timeout of a call that may
//     expire is also within that limit.
//   - An ask that isn't read-only may be delayed until the shard's next host takes over.
//   - A call may time out if an entity on the departing host has stashed it until a commit.
package moves

// Start reading with moves_test.go, then program_test.go.

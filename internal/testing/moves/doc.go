// Package moves has only tests. They generate entity programs, and check that a move of shards doesn't change a
// program's outcome. Each seed of the simulator draws one program and one event, and runs the program twice: first as an
// undisturbed control, then with the event.
//
// A forced move (a leave or a drain) has these allowances, and other moves have none:
//
//   - Each job fits into one HandOffTimeout, and so does the timeout of a call that may expire.
//   - An ask that isn't read-only may wait for the next host.
//   - A call may expire if an entity on the departing host has stashed the call until a commit.
package moves

// Reading order: moves_test.go, program_test.go, message_test.go, entity_test.go, run_test.go, cluster_test.go.

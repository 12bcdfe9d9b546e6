// Package drill provides fault injection for the end-to-end tests. A [Schedule] injects faults one
// after another, a [Supervisor] restarts nodes whose process exits, and a [Variant] builds a
// modified copy of an example program. [NFT] injects firewall faults. Package testkit/multinode
// provides the processes and the other network faults.
//
// Every test binary that imports the package has the flags -drill.seed and -drill.faults.
package drill

// Design: faults, repairs and restarts all run on the test's goroutine, so they need no locks. In
// particular, a Supervisor restarts nodes only while the test is calling it. Firewall rules are
// changed only inside a private network namespace, never on the machine itself.
//
// Start reading with schedule.go, then supervisor.go.

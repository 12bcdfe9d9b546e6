// Package drill has what the workloads of this module share. A [Schedule] injects faults one after another, a [Supervisor] restarts
// the nodes that end, and a [Variant] builds an example with changes. Processes and network faults come from testkit/multinode,
// and the faults of a firewall from [NFT].
//
// Every test binary that imports the package has the flags -drill.seed and -drill.faults.
package drill

// Read wait.go, schedule.go, supervisor.go, variant.go, firewall.go and clock.go.

// Package multinode runs tests on several real processes, started by plain go test.
//
// [Run] runs one test body on several nodes, each a child process of the test binary. [New] returns
// a [Cluster] that drives any programs from outside. Both have the addresses and faults of [Control].
//
// # Guarantees
//
//   - No process outlives its test, even if the test binary panics, times out, is interrupted or is
//     killed. That includes the children of a process, unless they leave its process group.
//   - Two tests never get the same port, even in different test binaries.
//   - Network faults apply to one pair and one direction. They need no root and no cooperation of the
//     program, and work under TLS, because the kit asks the operating system which process has dialed.
//   - A failed barrier names the nodes that didn't arrive. A failed test prints the output of all
//     processes, merged by time, and the goroutines of the processes that hang.
//   - Every wait is bounded by [Config.Timeout].
//   - A fault that the platform lacks skips the test, with the reason.
//   - The kit changes no setting of the machine's network.
//
// # Duties
//
//   - A node listens on [Control.Listen] and advertises [Control.Addr]. [Node.Join] does that, and so
//     does a program that reads its settings with package config.
//   - Call methods on the goroutine of the test, because they fail the test with FailNow.
//   - Code before Run, and TestMain, also run in every node. Start shared servers in [Config.Setup].
package multinode

// # Design
//
// The test's own process owns everything that must survive the death of a node: the ports, the
// network and the collected output. Cluster holds this state. Each Process runs in its own process
// group (a job object on Windows), which is killed when the test binary exits.
//
// The network interface has two implementations. proxies puts a TCP proxy between each pair of
// roles, and namespaces routes IP packets between Linux network namespaces.
//
// Every method of Control creates a request. In the test's process, Cluster executes the request
// directly. A node started by Run writes it to standard output instead, and reads the reply from
// standard input, so that network faults can't affect it. The conductor executes these requests one
// at a time on the test's goroutine, and manages the barriers.
//
// Most of Cluster is used only by the test's goroutine. netMu guards the network, which also
// changes when a process exits, and mu guards the list of processes, which the timeout report
// reads.
//
// Start reading with cluster.go, then control.go and run.go.

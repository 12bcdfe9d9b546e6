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

// Reading order: config, ports, output, goroutines, group_unix, group_windows, procs_linux,
// procs_other, program, process, network, proxies, namespaces, tun_linux, tun_other, control, report,
// cluster, faults, barrier, node, run.

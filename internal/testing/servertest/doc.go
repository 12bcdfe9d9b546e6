// Package servertest starts private servers for tests: etcd, Prometheus, SeaweedFS and the Kubernetes
// control plane.
//
// The servers of [Etcd], [EtcdCluster], [Prometheus], [SeaweedFS] and [Kubernetes] listen on free
// loopback ports, keep their data in a temporary folder, and are killed when the test ends. If a program
// isn't installed, the test is skipped with installation instructions, or fails if the environment
// has CI=true; see [Missing].
//
// [Run] starts any other program so that it doesn't outlive the tests. Package pgtest uses it for
// PostgreSQL. A server that listens on a Unix socket needs a folder from [SocketDir].
package servertest

// Design: every server is a child process, started by serve, whose output goes to a file. The
// caller polls a health URL, and prints that file if the server doesn't become ready. On Linux a
// parent-death signal kills the server even if the test's cleanup functions never run.
//
// Start reading with servertest.go, then run.go and etcd.go.

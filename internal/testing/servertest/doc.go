// Package servertest starts private servers for tests: etcd, Prometheus and the control plane of
// Kubernetes.
//
// [Etcd], [EtcdCluster], [Prometheus] and [Kubernetes] take free ports of the loopback interface, keep
// their data in a temporary folder, and end with the test. If the program isn't installed, the test
// is skipped and says what to install; with CI=true it fails ([Missing]).
// [Run] starts other programs so that they don't outlive the tests; package pgtest uses
// it for PostgreSQL.
package servertest

// Read servertest.go, etcd.go, prometheus.go, kubernetes.go, run.go, run_linux.go, run_other.go.

// Package cassandraserver starts private Apache Cassandra servers for tests and benchmarks.
//
// The servers of a [Cluster] listen on 127.0.0.1, 127.0.0.2 and so on, at free ports, so several
// clusters can run at once. They keep their data in a temporary folder, and on Linux they are
// killed when the process that started them exits. A server that is killed and restarted keeps
// every write that it has acknowledged.
//
// The package needs Java 17, and Maven to download the server once into the user's cache folder. It
// imports no Cassandra client, so every module can use it.
package cassandraserver

// Design: Start writes a cassandra.yaml for each server and runs the servers through package jvm.
// Addresses and tokens are assigned in advance, so all servers can start at the same time. Since
// the package has no client, it detects that a server is ready by searching the server's log.
//
// Start reading with cluster.go, then server.go.

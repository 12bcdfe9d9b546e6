// Package cassandraserver starts private Apache Cassandra servers for tests and benchmarks.
//
// The servers of a [Cluster] listen on 127.0.0.1, 127.0.0.2 and so on, at free ports, so several
// clusters can run at once. They keep their data in a temporary folder, and on Linux they end with the
// process that started them. A server that is killed and restarted keeps every write that it has acknowledged.
//
// The package needs Java 17, and Maven to fetch the server once into the user's cache folder.
// It imports no Cassandra client, so every module can use it.
package cassandraserver

// Read cluster.go, server.go, settings.go, tls.go.

// Package jvm downloads and runs the Java servers of packages kafkaserver and cassandraserver.
//
// [Install] needs Java, and Maven to download a server once into the user's cache folder. On
// Linux a [Process] is killed when the process that started it exits.
package jvm

// Design: an Installation is a folder of jar files, which Maven fills under a temporary name and
// which is then renamed, so concurrent test programs can install without a lock. A Process writes
// its output to a file, which callers poll to learn that the server is ready.
//
// Start reading with install.go, then process.go.

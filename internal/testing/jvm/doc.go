// Package jvm fetches and runs the Java servers of packages kafkaserver and cassandraserver.
//
// [Install] needs Java 17, and Maven to fetch a server once into the user's cache folder.
// On Linux a [Process] ends with the process that started it.
package jvm

// Read install.go, process.go, freeze_unix.go, freeze_other.go.

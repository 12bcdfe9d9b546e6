// Package kafkaserver starts a private Apache Kafka broker for tests and benchmarks.
//
// The broker is a single KRaft node on the loopback interface. It keeps its data in a temporary
// folder, and on Linux it ends with the process that started it. It needs Java 17, and Maven to
// fetch the broker once into the user's cache folder. The package imports no Kafka client, so
// every module can use it.
package kafkaserver

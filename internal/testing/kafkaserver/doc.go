// Package kafkaserver starts a private Apache Kafka broker for tests and benchmarks.
//
// The broker is a single KRaft node on the loopback interface. It keeps its data in a temporary
// folder, and on Linux it is killed when the process that started it exits. The package needs Java
// 17, and Maven to download the broker once into the user's cache folder. It imports no Kafka
// client, so every module can use it. [StartOld] starts an early version instead, which a test can upgrade.
package kafkaserver

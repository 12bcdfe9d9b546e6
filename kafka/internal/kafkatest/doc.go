// Package kafkatest provides Kafka brokers for tests.
//
// [Start] returns franz-go's in-process broker kfake. With the test flag -kafka.real, it returns a
// real broker (see package kafkaserver). All tests of a package share the real broker, so they must
// use unique topics from [Broker.Topic] and unique group names from [Name]. [Fake] always returns
// kfake, for tests that inject faults or need TLS. A package's TestMain must run its tests through
// [Tests].
package kafkatest

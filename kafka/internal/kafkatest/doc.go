// Package kafkatest gives a test a Kafka broker.
//
// [Start] returns franz-go's in-process broker kfake, or with the test flag -kafka.real a real broker
// (package kafkaserver), which the tests of a package share. So tests take their topics from
// [Broker.Topic] and their groups from [Name]. [Fake] always returns kfake, for tests that inject faults
// or need TLS. A package's TestMain runs [Tests].
package kafkatest

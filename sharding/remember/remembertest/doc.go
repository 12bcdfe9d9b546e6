// Package remembertest is a conformance test suite for implementations of sharding.EntityStore.
// Pass [Test] a function that opens a store. A store that passes remembers which entities run, lets
// only the newest host of a shard write, and still works after many changes and with many entities.
package remembertest

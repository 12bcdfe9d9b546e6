// Package feedtest supports tests of feeds and their sources. A [Topic] is a broker in memory, for testing
// entities with a feed. [Run] is the conformance kit for implementations of feed.Source.
package feedtest

// Package feedtest supports tests of feeds and their sources. [Topic] is an in-memory broker for
// testing entities with a feed. [Run] runs the conformance tests for an implementation of
// feed.Source.
package feedtest

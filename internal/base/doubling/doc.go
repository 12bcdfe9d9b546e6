// Package doubling computes the pauses of an exponential backoff.
//
// It neither waits nor adds jitter. The caller does both with its own clock and random source, so
// code that runs in the simulator stays repeatable. actor.Backoff is the public form of [Pause], and
// can add jitter.
package doubling

// Package askstats measures the asks to a group of refs, such as the entities of one type.
//
// Package actor records into the [Stats] of a ref that has some, and package management shows them.
// Every failure is counted. The latency is sampled, so that an ask that succeeds reads no clock and
// writes no shared memory.
package askstats

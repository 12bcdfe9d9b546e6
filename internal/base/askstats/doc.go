// Package askstats measures the asks to a group of refs, such as the entities of one type.
//
// If a ref has [Stats], package actor records the ref's asks in them, and package management
// exposes the results. Every failure is counted. Latency is only sampled, so that most successful
// asks need no extra clock reading and no write to shared memory.
package askstats

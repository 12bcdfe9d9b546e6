// Package coresim provides virtual time and a lossy network for the simulators that test protocol
// cores. The same seed reproduces the same run.
//
// Use a [Loop], which delivers messages after a simulated delay, for a protocol with timeouts. Use
// a [Wire], which delivers messages in random order, for a protocol that must tolerate any order.
package coresim

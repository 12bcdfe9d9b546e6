// Package contender has what the Go programs of the command peers share: the protocol in which the
// command orders a sample, the loops that make the calls, and the checks of their results. An actor
// runtime only implements [Runtime], so all runtimes are timed and checked by the same code.
//
// Start reading with runtime.go, then serve.go.
package contender

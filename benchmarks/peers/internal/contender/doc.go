// Package contender runs the workloads of the command peers on any actor runtime for Go. It reads the
// command's orders, makes and times the calls, and checks their results. A runtime only implements
// [Runtime], so all runtimes are timed and checked by the same code.
//
// Start reading with runtime.go, then serve.go.
package contender

// Package callback protects the caller of user code from runtime.Goexit, which no deferred
// function can stop.
//
// Reading order: isolate, runner.
package callback

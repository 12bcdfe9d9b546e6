// Package callback protects the caller of user code from runtime.Goexit, which no deferred
// function can stop.
package callback

// Package runtimecheck checks the guarantees of the actor runtime while a test runs: that no message
// is lost silently ([MessageChecker]), and that each actor's hooks are called in order
// ([LifecycleChecker]). Package testkit attaches both checkers to the systems that it starts.
//
// The checkers are called from the goroutines of many actors, so each has its own mutex. They collect
// violations during the test, and report them at its end.
package runtimecheck

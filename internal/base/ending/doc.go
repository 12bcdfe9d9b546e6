// Package ending provides the cancellation and the time limits of contexts in a form that also
// works in the simulator.
//
// A [Context] runs its AfterFunc callbacks synchronously, on the goroutine that cancels it. The
// contexts of the standard library start a new goroutine for each callback. No executor controls
// that goroutine, so a simulation would not be repeatable.
//
// A context that is cancelled by an actor system's clock has no Deadline, because that clock may be
// virtual, and package net would compare the deadline with the real clock. [WithTimeLimit] records
// the time limit of such a context as a context value instead. An operation reads it with
// [TimeLeft], so that it can stop retrying early enough to return the cause of its failure.
package ending

// Package timelimit lets an operation find out how much time it has left, so that it can stop
// retrying early enough to return the cause of its failure.
//
// A context that is cancelled by an actor system's clock has no Deadline, because that clock may be
// virtual, and package net would compare the deadline with the real clock. [With] records the time
// limit of such a context as a context value instead.
package timelimit

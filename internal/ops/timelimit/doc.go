// Package timelimit tells an operation how much time it has left, so that the operation can stop
// retrying in time to return the cause of its failure.
//
// A context that ends by the clock of an actor system has no deadline, because that clock may be
// virtual, and package net would compare a deadline with the real clock. [With] records the limit
// of such a context.
package timelimit

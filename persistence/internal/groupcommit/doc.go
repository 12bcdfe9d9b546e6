// Package groupcommit lets many callers share one transaction: a writer takes all waiting
// writes, commits them together, and answers each caller.
//
// # Guarantees
//
// [Queue.Do] returns an error that wraps persistence.ErrInDoubt only if the writer answered with
// that error, or had taken the write when its caller gave up. After any other error, nothing of the
// write was stored.
//
// # Duties
//
// One goroutine, the writer, reads [Queue.Ready] and then calls [Queue.Collect]. It calls
// [Request.Take] on each request before it writes any part of it, answers the requests it took,
// and calls [Queue.Ended] when it returns.
package groupcommit

// Package overload has the mechanisms with which a node stays useful when it gets more work than it
// can do. A system has one [Account] of the bytes that wait, in which each mailbox, stash and buffer is a
// [Queue], and whose [Heap] says when memory is short.
// [IsOwn] recognizes the messages that no limit may refuse. Package loadshed refuses asks for lack of time.
package overload

// Reading order: own.go, size.go, plan.go, account.go, heap.go, process.go, flood.go, fanout.go, owned.go, shared.go, refusals.go,
// callers.go.

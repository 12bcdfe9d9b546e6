// Package asks holds a node's bookkeeping for asks: where each request is, what its error may
// claim, how many asks are open, and how long they take. Package actor sends the requests and waits
// for the replies. This package reads no clock and starts no goroutine.
//
// # The ask record
//
// A [Record] shows where the request of an ask is, whether the request may have had an effect, and
// whether the ask has been answered. All transitions are in [State.Step], which also documents the
// invariants. When a node is gone, [Route.Fate] decides which open asks fail with it.
//
// # Errors
//
// An error must never report a request as not done (safe to retry) after a handler has received the
// request.
//
// Every ask records whether an actor has begun to handle its request. From then on, package actor
// wraps each error of the ask that looks like a refusal with [MarkHandled], no matter who sent the
// error. A component that only forwards a request, or refuses it without any effect, undoes that
// record by calling Release on its handle.Turn. Forgetting the call is safe: the outcome is then
// reported as in doubt.
//
// # Permits
//
// A [PermitTable] enforces fixed limits on the number of concurrent asks. It works like one
// non-blocking semaphore per [PermitClass]: each ask in progress holds a [Permit].
//
//   - No permit is issued while its class is at the limit.
//   - A permit is released exactly once: when the ask is answered, or when the asker has stopped
//     waiting and no work is running for the ask.
//   - A class without outstanding permits uses no memory.
//
// # Statistics
//
// If a ref has [Stats], package actor records the ref's asks in them, and package management
// exposes the results. Every failure is counted. Latency is only sampled, so that most successful
// asks need no extra clock reading and no write to shared memory.
package asks

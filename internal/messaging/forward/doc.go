// Package forward provides the queue in which messages wait for a receiver that is moving, unknown
// or congested. Routers, singletons, shards, daemons, zones, topics and gateways all use this
// queue. The component that owns a queue supplies its limits and its [Target], the function that
// sends the messages on.
//
// A [Queue] is in one of three states:
//
//	holding      messages wait; this is the initial state
//	forwarding   messages go to the target, as fast as the target accepts them
//	closed       messages become dead letters
//
// # Guarantees
//
//   - The target receives the messages in the order of their arrival, each message once. Only
//     [Queue.Prepend] and [Queue.Inherit] add messages elsewhere than at the end.
//   - Each message is forwarded, removed by the owner, dropped with a reason, or still waiting.
//   - The queue is bounded in messages and in bytes. Some capacity is reserved for asks.
//   - A sender that may block waits instead of losing its message, as long as the queue makes
//     progress. A stalled queue delays senders only once: no sender waits again until a message has
//     been forwarded, or the queue has been empty.
//   - While a connection is full, senders that may block wait until the queue is empty, so that
//     they can't keep refilling it.
//   - The queue holds no lock while it calls the target or Config.Drop.
//
// # Backpressure
//
// [Waiters] makes senders wait for free capacity in a full queue, for as long as the queue makes
// progress. A Queue uses it, and so do other buffers on a message's path, such as those of
// connections and gateways.
//
//   - A sender waits until the queue has free capacity, or has made no progress for a timeout.
//     After a timeout, no sender waits until the queue has free capacity again, so a dead receiver
//     delays its senders only once.
package forward

// # Design
//
// A Queue has no goroutine of its own. While it is forwarding and empty, senders call the target
// directly through an atomic pointer. Otherwise they append under Queue.mu, and one goroutine at a
// time flushes. The first entry stays in the queue while the target is called for it without the
// lock. Senders therefore can't overtake it, and other operations must not move or remove it.
// Drops, latches and timers may run arbitrary code, so each operation collects them in an effects
// value and executes them after unlocking.
//
// Each queue has a Waiters value, guarded by the queue's own lock. All senders that are blocked on
// the queue share one latch and one timer. The timer polls a progress counter, so that forwarding a
// message needn't reset a timer. A Stall extends one queue's timeout to related queues. Latches are
// opened only after the queue's lock is released.
//
// Start reading with config.go, then queue.go and flush.go. For backpressure, read waiters.go.

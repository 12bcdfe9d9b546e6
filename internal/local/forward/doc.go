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
// Start reading with config.go, then queue.go and flush.go.

// Package forward has the queue in which messages wait for a receiver that is moving, unknown or congested. Routers,
// singletons, shards, daemons, zones, topics and gateways all use this queue. A component supplies the target and the
// limits.
//
// A [Queue] is in one of three states:
//
//	holding      messages wait; a new queue holds
//	forwarding   messages go to the target, as fast as the target takes them
//	closed       messages become dead letters
//
// # Guarantees
//
//   - The target gets the messages in the order of their arrival, each message once. Only [Queue.Prepend] and
//     [Queue.Inherit] add messages elsewhere than at the end.
//   - Each message is forwarded, removed by the owner, dropped with a reason, or still waiting.
//   - The queue is bounded in messages and in bytes. Tells can't take all room from asks.
//   - A patient sender waits instead of losing its message, as long as messages move. A queue that has stalled delays
//     senders once: nobody waits again until a message has been forwarded, or the queue has been empty.
//   - While a connection is full, patient senders wait until the queue is empty, so the queue does empty.
//   - The queue holds no lock while it calls the target or Config.Drop.
package forward

// Reading order: config, queue, entries, flush, barrier.

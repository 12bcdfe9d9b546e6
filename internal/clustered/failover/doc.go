// Package failover helps regions and singleton proxies to hide the failure of a host from senders.
// While a [Peer] is suspected, they hold back its messages in their own queues, up to the capacity
// that an [Allowance] grants. A [Keeper] remembers unanswered asks that are safe to repeat, so that
// they can be resent to the next host.
//
// # Guarantees
//
//   - An allowance accepts at least as many messages as the buffers of the connection to the peer
//     would, unless the messages compress to less than a sixteenth of their size, or the heap is
//     exhausted. Even with an exhausted heap, it accepts messages until they use as much memory as
//     the connection's buffers.
//   - Only the outcome of a request's latest attempt reaches the asker. If an earlier attempt may
//     have had an effect, the ask never fails as "not done".
//   - A request is repeated only if its host was suspected or is gone. A command is repeated only
//     if that host was known to deduplicate commands; the caller checks the next host with
//     [Peers.Deduplicates].
//   - A request is resent at most once after a host has failed without answering it. If the next
//     host fails too, the ask fails, because the request may be causing the crashes.
//   - A keeper retains nothing of an ask that has finished.
//
// # Held messages
//
// Each held message uses about 200 bytes of memory in addition to its contents. A full buffer of
// very small messages can therefore use up to 100 MiB, which doesn't count towards
// actor.Config.MailboxBytes. If the live heap has reached 93 % of the memory limit, the buffer
// stops accepting messages once they use 8 MiB of memory.
//
// A starting entity accepts all held messages, within its node's memory limit. A starting singleton
// accepts 100,000, or its own BufferMax if that is higher. If the suspected host answers again
// instead, held messages become dead letters only if its connection's send buffer is full and has
// accepted nothing for BackpressureTimeout.
//
// A node that leaves waits for the suspected host to answer or be replaced, but no longer than the
// time allowed for handing over its own work. It then passes the remaining messages to the
// connection. If all nodes shut down during a network fault, the last host doesn't wait for
// messages that are still on their way, and those become dead letters.
//
// # Resending after an error
//
// A request that is safe to repeat is also resent if its host replies with a temporary error, such
// as persistence.ErrFenced, and was suspected after the request was sent or in the 5 s before. The
// 5 s cover a host that has just resumed from a pause, and may have lost its lease. A request is
// never resent after an error that reports an overload or a panic, or while a paused host keeps its
// shards and singletons.
package failover

// Design
//
// A message that has been written to the connection of a dead host is lost. A component therefore
// keeps messages out of that connection while the host is suspected, and resends the asks that were
// already on their way. It has one Peers value, which tracks the state of its hosts, and one Keeper
// for each shard or singleton. Each attempt of a kept ask is sent with a stand-in sender, which can
// intercept a failure before the asker sees it. Peers.mu guards the state of all peers, and
// Keeper.mu guards a keeper's list. Where both are held, Keeper.mu is locked first.
//
// Start reading with peers.go, then keeper.go.

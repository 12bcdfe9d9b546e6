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

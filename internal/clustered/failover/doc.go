// Package failover has what regions and singleton proxies share to bridge the failure of a host. They hold back the
// messages for a suspected [Peer] in their forwarding queues, within an [Allowance]. A [Keeper] has the asks that are safe to
// repeat, until those are answered.
//
// # Guarantees
//
//   - An allowance takes at least as many messages as the buffers of the connection to the peer would, unless those
//     messages compress to less than a sixteenth, or the heap is exhausted. In an exhausted heap, an allowance still takes
//     messages until those need as much memory as the connection's buffers.
//   - Only the outcome of a request's latest attempt reaches the asker. Once an earlier attempt may have had an effect,
//     no error of the ask is "not done".
//   - A request is repeated only if its host was suspected, or is gone. A command is repeated only if that host was known
//     to deduplicate; the component checks the next host with [Peers.Deduplicates].
//   - A request is sent again at most once after a host has failed without answering it. If the next host fails too,
//     the ask ends, because the request may be what crashes them.
//   - A keeper retains nothing of an ask that has ended.
package failover

// Reading order: commands.go, copy.go, allowance.go, peers.go, keeper.go.

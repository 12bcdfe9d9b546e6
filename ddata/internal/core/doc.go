// Package core is the replicator of one node as a value. It holds the node's data, and
// decides what to send to other nodes and how many of them must answer. It has no clock, no
// lock and no network; package ddata carries out its output.
//
// # How a change spreads
//
// The delta of a change is sent to all nodes at once. Deltas merge in any order, so they
// need no sequence numbers or acknowledgements. Lost ones are found by gossip: nodes
// compare digests of their keys, some at a time, and send each other the values that differ
// (Demers and others, Epidemic algorithms for replicated database maintenance, 1987). A new
// node asks another one for everything, page by page.
//
// # What a majority promises
//
// A write that a majority has acknowledged is seen by every later read from a majority.
// Before a read returns, it makes sure that a majority has the value, so that no later read
// returns less (Attiya, Bar-Noy and Dolev, Sharing memory robustly in message-passing
// systems, 1995).
//
// # What removed nodes leave behind
//
// Counters, sets and maps remember which node has changed them. When a node has been gone
// for long enough, the first member begins a pruning round: it asks all members for a digest of
// what that node has left. If it is the same everywhere, all of them prune their data, see
// [crdt.Prune].
//
// # Zones
//
// Reads and writes count only the nodes of their own zone. The first gateway of each zone collects
// its changes for a tenth of a second, and sends them to the first one of every other zone,
// which passes them on. Lost ones are found because all gateways compare sums with other zones.
//
// A node is gone when its own zone has removed it, but the pruning round includes the members of all
// zones. If each zone pruned alone, the sums of two zones could contain different nodes, or
// different changes of the same one. The larger sum would then win, and what only the other
// contains would be lost. So nothing is pruned while a zone is cut off, nor while all nodes of a
// zone have stopped: they may come back with changes that only they have stored.
//
// # Durable keys
//
// A store keeps the values of some keys. Everything that says that this node has a value,
// such as the answer to a write or to a read, waits until that value is stored. Other
// messages don't wait. Changes that arrive during a call of the store go into the next one.
//
// # Members without the data
//
// [Replicas] finds out which members run the data. The others count for no level, are no gateways, and
// take no part in pruning.
//
// # Large values
//
// Sets and maps with many entries have a fingerprint, a digest whose cost follows the change. If
// fingerprints differ, a read exchanges recent changes, and gossip reconciles the values: it finds the entries
// that differ. Large grow-only sets are reconciled too. A whole value travels if it is small or most of it
// differs, if only one node has pruned it, or if the other node is of a release that can't reconcile.
package core

// Read item.go, message.go, level.go, core.go, members.go, replicas.go, history.go, sums.go, merge.go, deletion.go,
// flush.go, operation.go, reconcile.go, read.go, gossip.go, pull.go, prune.go, store.go, turn.go, removal.go, expire.go,
// page.go, size.go, zones.go, handover.go.

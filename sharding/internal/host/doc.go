// Package host runs the entities of one type on one node, and routes the node's messages to
// entities wherever they run. It doesn't decide where shards live: the region tells a [Host]
// which shards to start and stop, and where the other shards are.
//
// # Guarantees
//
//   - Messages from one sender to one entity stay in order, whether they are buffered or not.
//   - A message is delivered, forwarded, buffered, or dropped as a dead letter with a reason.
//   - Sending doesn't block and involves no actor besides the entity. A sender that may block is told when to try again.
//   - If the node runs many entities of the type, passivation runs in small steps behind requests; see sweep.go.
//
// # The senders' path
//
// A message goes from a ref to the routing table, from there to the entity set of a hosted shard,
// and from there to the entity's mailbox. Each step calls only the next. One lock for each shard
// guards its route and its entity set. The path is in one package so that the compiler can inline
// along it.
//
// The shard's actor is not on that path. It starts entities, backs off after failures, passivates,
// stores remembered entities and hands off. If some entities are still busy then, the actor stays as their
// linger group, while the next host runs all other entities; linger.go and formerhost.go describe the two sides.
package host

// Start reading with table.go and entityset.go for the senders' path, then shard.go for the shard's
// actor. Some comments in this package call a linger group a remnant, and its node the holder.

// Package host runs the entities of one type on one node, and routes that node's messages to
// entities wherever they run. It doesn't decide where shards live: the region, which is the actor
// that represents the node to the coordinator, tells a [Host] which shards to start and stop, and
// where the other shards are.
//
// # Guarantees
//
//   - An entity has at most one actor on this node, and isn't started while a former host of its
//     shard reports that it still runs there.
//   - Messages from one sender to one entity stay in order, whether they are buffered or not. The
//     exceptions are listed in docs/concepts/delivery.md.
//   - Each message is delivered, forwarded, buffered, or dropped as a dead letter with a reason.
//   - A message to an active entity passes through no other actor. If a buffer or connection is
//     full, a sender that may block is told when to try again.
package host

// Design
//
// If messages passed through an actor for each shard, they would be easy to keep in order, but each
// would cost an extra turn. So senders deliver their messages themselves, and the shard's actor
// does only the slow work. Five types divide the job. Each has the files that begin with its name,
// and depends only on the types below it in this list:
//
//	Host       is called by the region's actor, and starts and stops the actors of shards
//	shard      is such an actor: it starts, remembers and passivates entities, and hands them off
//	Table      runs on the senders' goroutines, and finds the route for a message
//	route      forwards, holds or delivers the messages for one shard
//	entitySet  holds a record for each entity of a shard, with its buffered messages (files set*.go)
//
// Three pure state machines make the decisions. Package life decides what happens to an entity, and
// set_life.go performs its effects. Package handoff decides how the shard leaves this node, and
// shard_handoff.go performs its effects. Package move decides when a busy entity stops for a
// hand-off, and is connected by the type mover.
//
// Locks
//
// Each lock belongs to one type, and only that type's methods take it. The important one is the
// lock of a route, which also guards the shard's entity sets, with their records and the state of
// their hand-off. A sender holds it from looking up an entity until the message is in a mailbox or a
// buffer, so no change of the route or of the entity can let a later message overtake it. The shard's
// actor, the region and the entities reach a set through guardedSet.with, which has the route take
// the lock.
//
// The lock of relief is taken before a route's lock. Those of capacity, starts, states, checkedStore,
// blockedSenders and warm.Losses may be taken while a route's lock is held. Nothing locks two routes at once.
//
// A hand-off
//
// Package handoff has a diagram of the phases of steps 2 and 3.
//
//  1. All nodes hold their routes to the shard, and the region calls Host.StopShard.
//  2. The shard asks its entities to stop. Their unhandled messages become the shard's backlog.
//  3. When all have stopped, the shard stops too. If some stay busy, the set instead leaves its
//     route and continues as a linger group, which starts no more entities.
//  4. The next host fetches the backlog and the warm states (the in-memory states that entities
//     pass on; see host_states.go), and asks which entities linger. Only then does it start
//     entities.
//  5. It forwards or buffers the messages for each lingering entity, and starts that entity after
//     the former host has reported its stop and returned its messages.
//
// Start reading with route_send.go and set_deliver.go for the path of a message, and then
// set_life.go for the start and the end of an entity.

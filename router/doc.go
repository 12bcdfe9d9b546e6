// Package router provides load balancing: a router distributes messages among a set of actors, the
// routees. A pool spawns and supervises its routees; a group uses existing actors.
//
// # Guarantees
//
//   - A router is a ref like any other. A message goes from its sender straight to a
//     routee's mailbox, unchanged and with its sender; routing allocates nothing. Only the
//     logics that ask ([ScatterGather], [TailChopping]) involve the router's actor.
//   - Messages from one sender to one routee keep their order, even while the router starts
//     or restarts.
//   - If the connection to the picked routee is full, [RoundRobin], [Random], [Weighted] and [SmallestMailbox] give
//     the message of a Tell to another routee that keeps up. Tell waits only if there is no such routee. With keys,
//     broadcasts and [Custom], Tell waits as if the message were sent to the routee directly.
//   - Messages from other nodes wait in a queue for each routee, and don't delay those for other routees.
//   - A message for which there is no routee becomes a dead letter with the reason
//     NoRoutee, and [actor.Ref.TryTell] returns [ErrNoRoutee] or [ErrNoKey].
//   - A routee that has stopped is removed. A pool without routees stops, unless it has [KeepEmpty]
//     or a [Resizer]; a group keeps running.
//   - A pool that shrinks, or gets a PoisonPill on its own node, first handles the messages that it
//     has accepted.
//   - A panic or runtime.Goexit in a key function, a [Picker] or a weight doesn't restart the router.
//   - A pool with a [Resizer] stays within its bounds. The pool replaces dead routees at most once
//     a second, and every 30 s if they keep dying.
//   - Routers on different nodes with the same routees map each key to the same routee. Random
//     choices depend on the system's seed, and times on its clock.
//
// # Duties
//
//   - Choose how routees are supervised, with [RouteeOptions]. By default, the failure of
//     one routee is a failure of the router, which restarts with fresh routees.
//   - Key functions and [Picker] run on the senders' goroutines. They must not block, and
//     need a lock for shared state.
//   - Don't create cycles of routers.
//
// # Tour
//
// [Pool] and [PoolTyped] take a factory and a number, [Group] and [GroupTyped] a
// [Source], such as a [Service]. The logic is a value: [RoundRobin], [Random], [Weighted], [SmallestMailbox],
// [ConsistentHash], [Rendezvous], [FanOut], [ScatterGather], [TailChopping],
// [Balancing], [Custom]. Options are values too: [RouteeOptions], [RouterOptions],
// [KeepEmpty], [PreferLocal], [Nested], [BroadcastIf], and the resizers [Resize] and
// [AdaptiveResizer].
//
// Some messages are for the router itself: [GetRoutees], [AddRoutee], [RemoveRoutee],
// [AdjustPoolSize]; so are [actor.PoisonPill] and [actor.Kill], which stop the router and the
// routees that it has spawned: Kill immediately, PoisonPill after the earlier messages. [Broadcast]
// goes to all routees, and [Keyed] carries a key to route by.
package router

// Reading order: logic, weighted, hash, router, pool, group, ref, buffer, backpressure, actor, publish,
// outlet, drain, callback, message, session, balancing, queue, resizer, adaptiveresizer, random, service.
// For troupe.Workers: reporter (a pool's side), hosts (a group's side), shedder, dispatcher, handover.

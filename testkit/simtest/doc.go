// Package simtest simulates whole clusters on one goroutine, in virtual time, from one
// seed. It runs the production code of many nodes and replaces only the injected
// dependencies: clock, executor, randomness, network and database.
//
// # Guarantees
//
//   - A seed determines everything: the same code with the same seed does the same
//     things in the same order and ends with the same [World.Hash]. Some seeds run
//     twice to prove it.
//   - Nothing waits for real time, and nothing runs after [Run] has returned.
//   - A failing seed is shrunk while the failure stays the same. Its report fits one screen,
//     tells the story of the entity concerned, and has the command that replays the run.
//   - The network guarantees what TCP guarantees and no more: bytes of a connection
//     stay in order, they are lost only when it breaks, and either end may learn of
//     that late or never.
//   - The database guarantees what [persistence.Journal] demands: it checks epochs
//     and sequence numbers. A write whose outcome is unknown may have taken effect,
//     may still do so, or never will.
//
// # Duties
//
// Code under test must use the injected dependencies. A bare go statement, a channel that
// another goroutine fills, time.Now, or a decision that depends on map order makes a seed
// unrepeatable. Code may block through [actor.Executor]. A lock held during such a wait
// hangs the seed, which is reported within seconds. Scripts use [World.T] for their
// assertions, not an outer test.
//
// # Tour
//
// [Run] makes a [World] for each seed and calls the script. [World.Node] adds a node,
// whose program is a [Boot] function; [Node.System] is its actor system. The script lets
// time pass with [World.Run], [World.Until] and [World.FastForward]. It injects faults with [World.Partition],
// [World.Crash], [World.Pause] and others, or leaves that to [World.Chaos], which follows
// the seed's [Swarm]; [Swarm.WithOverload] adds limits and bursts, and [Swarm.WithFailover] proof of death, firewalls and
// proxies. A [Checker] looks for broken invariants after every event.
//
// [World.Load] starts clients, which reach the nodes with [Call]. A [Service] stands for something
// outside of the cluster. A [History] checks that the answers to clients are linearizable; its search for
// a valid order takes up to 300,000 steps for each key. If it can't decide, spread the requests over more keys, or lower Load.Clients.
//
// # Programs
//
// For a setup function of package troupe, use troupetest.Simulate, which connects the stores. For components on
// a cluster.Cluster, pass [Clustered] to [World.Fleet]. Any other program is a [Boot] function, which passes
// [Node.Transport] to its gateways and clients.
//
// [Node.Store] is a journal in the world's database, and the journal's methods provide the stores for reminders,
// projections and your own tables. The database never loses data, but can be slow or unavailable, and can leave writes in doubt.
//
// # Checkers
//
// [World.Watch] adds a [Checker], whose first error fails the seed. These checks are built in:
//
//   - membership: [World.Members]
//   - the number of instances of an entity or singleton: [NewInstances]
//   - database writes and reads: [NewWrites], [World.OnAppend]
//   - leaked asks, memory, timers and connections: automatic, unless the script calls [World.StaysBusy]
//   - availability: [World.Availability], [World.RequireMajority]
//   - that some seed reaches a rare case: [World.Sometimes]
//
// # Reports
//
// A report normally has at most 42 lines, but grows to show up to 200 writes and moves. Its diagram shows up to 400 steps.
// Changing the code alters what a seed does, so a seed that [Run] reads from testdata doesn't prove that its bug stays fixed.
//
// A deadlock is reported after about 4 s, with the blocked source line. On Unix, an endless loop is reported after 6 s of
// processor time in one event, or 30 s in the script. Any other hang is reported after -sim.hang (2 minutes of real
// time). The other seeds continue until three have hung.
package simtest

// Reading order: world, queue, strand, outside, process, contexts, wall, forward, node, cluster, net, conn,
// disk, tables, swarm, faults, overload, middlebox, chaos, stale, trip, service, client, history, search, trace, chronicle,
// scribe, then, observe, describe, plan, planflags; run, play, verdict, campaign, progress, watchdog,
// frames, cpu_unix, cpu_other; shrink, report, story, page; checker, then the oracles in check_*.

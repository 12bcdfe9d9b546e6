// Package simtest simulates whole clusters deterministically, in virtual time. It runs the
// production code of many nodes, one event at a time, and replaces only the injected dependencies:
// clock, executor, randomness, network and database. A random seed determines every choice, so a
// failing run can be replayed.
//
// # Usage
//
// [Run] creates a [World] for each seed, and calls your test function, the script, with it.
// [World.Node] adds a node, whose program is a [Boot] function; [Node.System] returns its actor
// system. The script advances time with [World.Run], [World.Until] and [World.FastForward]. It
// injects faults with [World.Partition], [World.Crash], [World.Pause] and other methods, or lets
// [World.Chaos] inject random ones. A [Swarm] configures the kinds and rates of random faults;
// [Swarm.WithOverload] adds resource limits and bursts, and [Swarm.WithFailover] adds proof of
// death, firewalls and proxies.
//
// [World.Load] starts clients, which send requests to the nodes with [Call]. A [Service] simulates
// a system outside the cluster. A [History] checks that the replies to clients are linearizable.
// Its search for a valid order is limited to 300,000 steps for each key; if it can't decide, spread
// the requests over more keys, or lower Load.Clients.
//
// # Programs
//
// To simulate a setup function of package troupe, use troupetest.Simulate, which connects the
// stores. For components that run on a cluster.Cluster, pass [Clustered] to [World.Fleet]. Write
// any other program as a [Boot] function, which passes [Node.Transport] to its gateways and
// clients.
//
// [Node.Store] returns a journal in the simulated database, whose methods also provide stores for
// reminders, projections and your own tables. The database never loses data, but can be slow or
// unavailable, and can leave writes in doubt.
//
// # Checkers
//
// [World.Watch] adds a [Checker], which checks invariants after every event. Its first error fails
// the seed. These checks are built in:
//
//   - membership: [World.Members]
//   - the number of instances of an entity or singleton: [NewInstances]
//   - database writes and reads: [NewWrites], [World.OnAppend]
//   - leaked asks, memory, timers and connections: automatic; [World.StaysBusy] exempts timers,
//     open asks and blocked functions. A script may end during a fault: work that finishes after
//     [World.Heal], or waits for its node to join, is no leak
//   - availability: [World.Availability], [World.RequireMajority]
//   - that some seed reaches a rare case: [World.Sometimes]
//
// # Reports
//
// A failing seed is shrunk: it is run again with fewer and fewer faults and operations, as long as
// it fails in the same way. The report shows the command that replays the smallest run, and the
// story of the failure: a timeline of the steps that involve the affected entity. A report normally
// has at most 42 lines, but grows to show up to 200 writes and moves. Its HTML diagram shows up to
// 400 steps.
//
// Changing the code alters what a seed does, so a seed that [Run] reads from testdata doesn't prove
// that its bug stays fixed.
//
// A deadlock is reported after about 4 s, with the blocked source line. On Unix, an endless loop is
// reported after 6 s of processor time in one event, or 30 s in the script. Any other hang is
// reported after -sim.hang (2 minutes of real time). The other seeds continue until three have
// hung.
//
// # Guarantees
//
//   - The same code with the same seed executes the same events in the same order, and ends with
//     the same [World.Hash]. Some seeds are run twice to verify this. On another architecture, the
//     rounding of floating-point numbers can change a run.
//   - Nothing waits for real time, and nothing runs after [Run] has returned.
//   - The network guarantees what TCP guarantees and no more: the bytes of a connection stay in
//     order, and are lost only if the connection breaks. Either end may notice the break late, or
//     never.
//   - The database checks epochs and sequence numbers, as [persistence.Journal] requires. A write
//     that is in doubt may have taken effect, may do so later, or may never do so.
//
// # Duties
//
// Code under test must use the injected dependencies. A bare go statement, a channel that another
// goroutine fills, time.Now, or a decision that depends on map order makes a seed unrepeatable.
// Code may block through [actor.Executor], but must not hold a lock while it does; the resulting
// deadlock is reported within seconds. Scripts must pass [World.T] to their assertions, not the
// enclosing test.
package simtest

// # Design
//
// Bugs in distributed protocols depend on rare orders of messages, timers and crashes. The
// simulator explores many such orders quickly, and must be able to repeat each of them exactly.
//
// A World is a discrete-event simulation. Every actor turn, timer, network delivery, database
// operation and fault is an event in one heap, ordered by virtual time and then by a random number.
// World.step runs the earliest event and then the checkers. A Node is a machine, and a process is
// one incarnation of its program. The process provides the actor system's executor and clock, which
// only add events to the heap. The events of a dead process are discarded, and those of a paused
// process are held back. The types network and disk simulate TCP and the database in the same way.
//
// Code under test may block, for example in an ask. It therefore runs on coroutines, called
// strands, which return control to the event loop when they wait for a latch. Exactly one strand,
// or the script, runs at any moment, so a World needs no locks. Different seeds run in parallel,
// and share only the campaign's totals and the progress output, which have their own mutexes. A
// watchdog detects hangs from another goroutine, using two atomic counters of the World and stack
// dumps.
//
// Two rules keep runs repeatable. First, each component draws from its own named random stream, so
// additional draws in one component don't change the numbers of another. Second, recording must not
// influence a run: a seed has to behave identically with and without detailed recording. The flag
// -sim.recorded checks that. The known exception is a run whose mailboxes reach their limit in bytes,
// because a recorded system counts those bytes message by message, and others count them in batches.
//
// A run is recorded in three forms. The trace hashes every event, to detect nondeterminism. The
// usage lists the client operations and faults that occurred; the shrinker removes items from it to
// form a smaller plan. The chronicle is a readable timeline. Its details are expensive, so they are
// collected only in a final rerun of the shrunk failure, from which a story selects the entries for
// the report.
//
// Start reading with world.go, then strand.go and run.go.

package lint

// core reports whether the code in a folder also runs in the simulator. Such code may access time,
// randomness, scheduling, the network and the disk only through injected interfaces.
func core(dir string) bool {
	for _, tree := range []string{
		"actor", "codec", "remote", "router", "cluster", "singleton", "sharding", "ddata", "pubsub", "receptionist",
		"handoff", "stream", "client", "delivery", "feed", "testkit", "persistence",
		"internal/actors", "internal/base/assertion", "internal/base/concurrent", "internal/base/doubling", "internal/base/ending",
		"internal/base/recycle", "internal/base/secret", "internal/clustered/ended", "internal/clustered/owner",
		"internal/clustered/phi", "internal/clustered/roster", "internal/durablemessages", "internal/failure/clusterclass",
		"internal/failure/contain", "internal/failure/crashloop", "internal/failure/errclass",
		"internal/load/overload", "internal/messaging", "internal/ops/logging", "internal/readers",
		"internal/receptionist", "internal/replicas", "internal/stopping", "internal/storage",
		"internal/streams", "internal/warm", "internal/wire", "internal/workers", "internal/zones",
	} {
		if within(dir, tree) {
			return !within(dir, "persistence/sqlite") && !within(dir, "persistence/postgres") && !within(dir, "testkit/multinode") &&
				!within(dir, "internal/durablemessages/courier") && !within(dir, "internal/storage/sqltable") &&
				(!within(dir, "persistence/cassandra") || pure(dir))
		}
	}
	return false
}

// The kinds of nondeterminism that must be injected.
const (
	clock      = "clock"      // package time, context deadlines
	chance     = "chance"     // random numbers that no seed determines
	goroutine  = "goroutine"  // go statements, and functions that start goroutines
	choice     = "choice"     // select over several channels
	machine    = "machine"    // environment, process, host
	allocation = "allocation" // unsafe
)

// implementation is a file that implements an injected dependency, or has another good reason
// to use what core packages must not use.
type implementation struct {
	path   string
	kind   string
	reason string
}

var injected = []implementation{
	{"actor/clock.go", clock, "the production clock"},
	{"internal/base/ending/ending.go", goroutine, "the context of an ask is the caller's: package context reports its end on a goroutine of its own"},
	{"remote/scratch.go", goroutine, "it computes half of a result that doesn't depend on scheduling, and its caller waits for it"},
	{"actor/system.go", chance, "the UID and the seed of a system whose Config names none"},
	{"actor/sched_group.go", goroutine, "all goroutines of the production executor"},
	{"actor/sched_executor.go", choice, "with the production executor, an ask waits for its answer or for its context"},
	{"actor/sched_watchdog.go", clock, "the watchdog for slow turns of the production executor"},
	{"actor/sched_watchdog.go", machine, "a goroutine profile visits all goroutines of the process, so their number is its cost"},
	{"actor/sched_monitor.go", clock, "the monitor that starts spare workers measures real time"},
	{"cluster/lease/etcdv3/retry.go", clock, "deadlines of gRPC are in the machine's time"},
	{"cluster/lease/etcdv3/retry.go", choice, "a backoff ends with its time or its context"},
	{"cluster/lease/etcdv3/retry.go", chance, "jitter between requests to a real etcd"},
	{"cluster/lease/leasetest/kit.go", goroutine, "the conformance kit provokes real races; it runs in tests only"},
	{"ddata/ddatatest/store.go", goroutine, "the conformance kit provokes real races; it runs in tests only"},
	{"internal/base/concurrent/weakmap.go", machine, "unused values are removed by the garbage collector; nothing depends on when"},
	{"internal/load/overload/memory.go", machine, "it reads the memory use of the process"},
	{"internal/load/overload/headroom.go", machine, "it reads and lowers the memory limit of the process"},
	{"persistence/internal/groupcommit/queue.go", choice, "callers of stores that write on goroutines of their own; no simulated store uses it"},
	{"persistence/internal/paging/replay.go", goroutine, "stores read from databases on goroutines; no simulated store uses it"},
	{"persistence/internal/purge/purge.go", goroutine, "stores remove rows in the background; no simulated store uses it"},
	{"persistence/internal/purge/purge.go", clock, "the size of a step follows the real time of the disk"},
	{"persistence/internal/purge/purge.go", choice, "the work in the background waits for an id, or for its end"},
	{"persistence/internal/purge/release.go", goroutine, "stores remove heads in the background; no simulated store uses it"},
	{"persistence/internal/purge/release.go", clock, "a store that closes waits for its disk for a limited real time"},
	{"persistence/internal/purge/search.go", goroutine, "stores search in the background; no simulated store uses it"},
	{"persistence/internal/purge/search.go", clock, "the time of the last search is shared with other processes"},
	{"persistence/internal/purge/search.go", chance, "jitter between the searches of real processes"},
	{"persistence/memory_query.go", chance, "the id of a journal must differ from those in other processes; ids are only compared"},
	{"persistence/persistencetest/faulty.go", choice, "a slow call ends with its time or its context; it runs in tests only"},
	{"persistence/persistencetest/pair.go", clock, "the conformance kit measures how slow a real store is; it runs in tests only"},
	{"persistence/persistencetest/projection.go", goroutine, "the conformance kit provokes real races; it runs in tests only"},
	{"persistence/persistencetest/query.go", goroutine, "the conformance kit provokes real races; it runs in tests only"},
	{"persistence/persistencetest/race.go", goroutine, "the conformance kit provokes real races; it runs in tests only"},
	{"persistence/persistencetest/shared_query.go", clock, "the conformance kit repeats a race for a limited time; it runs in tests only"},
	{"persistence/persistencetest/shared_query.go", goroutine, "the conformance kit provokes real races; it runs in tests only"},
	{"persistence/persistencetest/trial.go", goroutine, "opening a store may block or end its goroutine, which must not be the test's"},
	{"persistence/persistencetest/wait.go", clock, "the conformance kit waits for a store in the test's own time"},
	{"persistence/persistencetest/wait.go", choice, "the conformance kit waits for a store or for its timeout"},
	{"persistence/repair/copy_workers.go", goroutine, "a copy to a database overlaps its round trips; no simulated store uses it"},
	{"remote/internal/fanout/scheduler.go", goroutine, "decoders help the goroutine that reads a socket; the simulator has its own fanout.Runner"},
	{"remote/internal/tlslayer/config.go", chance, "keys must be unpredictable, so they can't come from a seed"},
	{"remote/internal/tlslayer/handshake.go", goroutine, "package tls blocks during a handshake; the goroutine runs only while its caller waits"},
	{"remote/nonce.go", chance, "nonces must be unpredictable, so they can't come from a seed"},
	{"internal/base/secret/secret.go", chance, "some names are permissions; with Config.Seed they come from the seed"},
	{"remote/transport/conn.go", goroutine, "reading and writing a socket block"},
	{"remote/transport/conn.go", clock, "deadlines of sockets are in the machine's time"},
	{"remote/transport/conn.go", choice, "a socket has bytes to write, or is closed"},
	{"remote/transport/tcp.go", goroutine, "accepting and connecting block"},
	{"remote/transport/tlsconn.go", clock, "deadlines of sockets are in the machine's time"},
	{"sharding/shardingtest/race.go", goroutine, "the conformance kit provokes real races; it runs in tests only"},
	{"stream/operator_from.go", choice, "FromChan waits for a channel of the program or for its context; it isn't for simulations"},
	{"testkit/memnet/conn.go", goroutine, "a connection in memory has a goroutine for each direction, as TCP has"},
	{"testkit/memnet/conn.go", choice, "a direction has bytes to write, or is closed"},
	{"testkit/memnet/memnet.go", goroutine, "a dialer learns of the outcome on another goroutine"},
	{"testkit/eventually.go", clock, "polls a condition in the test's own time"},
	{"testkit/logs.go", clock, "a test waits for log lines in its own time"},
	{"testkit/probe.go", clock, "a probe waits on the test's goroutine, in real time"},
	{"testkit/probe.go", choice, "a probe waits for a message or for its timeout"},
	{"testkit/stepper.go", goroutine, "a turn of an actor alone may end its goroutine, which must not be the test's"},
	{"testkit/troupetest/node.go", clock, "only the real clock shows whether the test runs inside synctest.Test"},
	{"testkit/troupetest/events.go", clock, "a test waits for server-sent events in its own time"},
	{"testkit/troupetest/events.go", choice, "a test waits for an event or for its timeout"},
	{"testkit/troupetest/events.go", goroutine, "the handler of a stream runs while the test continues"},
	{"testkit/troupetest/idle_polls.go", clock, "it serves only a node that has the machine's clock"},
	{"testkit/simtest/run.go", clock, "reports seeds per minute; nothing inside the world sees it"},
	{"testkit/simtest/progress.go", clock, "prints a line every few seconds; nothing inside the world sees it"},
	{"testkit/simtest/shrink.go", clock, "shrinking has a budget of real time; nothing inside the world sees it"},
	{"testkit/simtest/run.go", goroutine, "worlds run side by side and share nothing"},
	{"testkit/simtest/watchdog.go", clock, "finds a seed that hangs; nothing inside the world sees it"},
	{"testkit/simtest/watchdog.go", goroutine, "a seed that hangs must not block its test"},
	{"testkit/simtest/watchdog.go", choice, "a seed ends, or is inspected"},
	{"testkit/simtest/watchdog.go", machine, "ends a seed that takes too much memory; nothing inside the world sees it"},
	{"testkit/simtest/wall.go", allocation, "package time can't make an instant with a changed wall clock"},
	{"internal/load/overload/plan.go", allocation, "package reflect reads a length in a way that the race detector reports"},
	{"internal/base/assertion/assertion.go", allocation, "it builds an interface value from a cached method table"},
	{"internal/actors/mistake/request.go", allocation, "it compares two requests byte by byte, because == may panic"},
	{"testkit/simtest/strand.go", goroutine, "a strand is a coroutine: exactly one of them runs"},
}

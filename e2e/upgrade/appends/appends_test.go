package main

import (
	"flag"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/internal/baseline"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var fromBaseline = flag.Bool("baseline", false, "run shared appends beside the newest release; needs the git history")

const (
	patience  = 2 * time.Minute // limits each wait
	burstSize = 20
)

// Each of two nodes changes from the working tree to the release and back, so that every pair of versions
// occurs. A node is replaced while durable messages are undelivered, and the limit also while sagas
// hold and await its permits.
func TestTheReleaseTakesOverSharedAppendsAndGivesThemBack(t *testing.T) {
	if !*fromBaseline {
		t.Skip("it compiles the newest release; run it with -baseline")
	}
	released, working := baseline.Released(t).BuildCopy(t, ""), baseline.Working(t).Build(t, "e2e/upgrade/appends", "")

	d := deploy(t, working, released)
	d.work()
	for _, step := range []struct {
		node *node
		next string
	}{{d.receivers, released}, {d.senders, working}, {d.receivers, working}, {d.senders, released}} {
		d.replace(step.node, step.next)
		d.work()
	}
}

// node is a series of processes with one role.
type node struct {
	*multinode.Process
	t                      *testing.T
	role, listen, endpoint string
}

// deployment holds the two nodes, and what the test has asked of them.
type deployment struct {
	t                  *testing.T
	kit                *multinode.Cluster
	data               string
	receivers, senders *node
	names              int
	// added holds the answer to each entry that was added directly, by the list's entity type.
	added map[string]map[string]int
}

func deploy(t *testing.T, forReceivers, forSenders string) *deployment {
	kit := multinode.New(t, multinode.Config{Timeout: patience})
	newNode := func(role string) *node {
		return &node{t: t, role: role, listen: kit.FreeAddr(), endpoint: kit.FreeAddr()}
	}
	d := &deployment{t: t, kit: kit, data: filepath.Join(t.TempDir(), "appends.db"), receivers: newNode("receivers"), senders: newNode("senders"),
		added: map[string]map[string]int{"events": {}, "state": {}, "sender": {}}}
	d.start(d.receivers, forReceivers, "100ms") // the first seed forms the cluster at once
	d.start(d.senders, forSenders, "1h")
	return d
}

func (d *deployment) start(n *node, program, seedTimeout string) {
	n.Process = d.kit.Start(n.role, multinode.Program{
		Path: program,
		Args: []string{"-listen", n.listen, "-seeds", d.receivers.listen + "," + d.senders.listen, "-roles", n.role,
			"-http", n.endpoint, "-management", "none", "-data", d.data},
		// No node crashes in this test, so a pause of a busy machine must not count as a crash.
		Env: []string{"TROUPE_CLUSTER_HEARTBEAT_ACCEPTABLE_PAUSE=30s", "TROUPE_CLUSTER_MEMBERSHIP_SEED_TIMEOUT=" + seedTimeout},
	})
	await[persistence.Stats](n, "/stats", nil, nil)
}

// await calls [baseline.Await] for a path of the node's current process.
func await[Out any](n *node, path string, in any, holds func(Out) bool) Out {
	n.t.Helper()
	return baseline.Await(n.t, n.Process, patience, "http://"+n.endpoint+path, in, holds)
}

// untilShared calls burst until commands have shared an append on n meanwhile.
func (n *node) untilShared(what string, burst func()) {
	shared := func() uint64 { return await[persistence.Stats](n, "/stats", nil, nil).SharedCommands }
	before := shared()
	for tries := 1; ; tries++ {
		burst()
		if added := shared() - before; added > 0 {
			n.t.Logf("%s: %d were added to an earlier append", what, added)
			return
		}
		require.Less(n.t, tries, 20, "%s share no append", what)
	}
}

func (d *deployment) newNames(prefix string) (names []string) {
	for range burstSize {
		d.names++
		names = append(names, fmt.Sprint(prefix, "-", d.names))
	}
	return names
}

// work lets each kind of command share appends.
func (d *deployment) work() {
	for _, kind := range receivers {
		d.receivers.untilShared("commands for "+kind, func() { d.add(kind) })
	}
	d.receivers.untilShared("durable messages", func() {
		d.sendWithoutDelivery()
		d.deliver()
	})
	d.receivers.untilShared("messages for the limit", func() { d.finishSagas(d.beginSagas()) })
}

// add adds a burst of new entries to a list.
func (d *deployment) add(kind string) {
	entries := d.newNames(kind)
	for i, length := range await[[]int](d.senders, "/add/"+kind, entries, nil) {
		d.added[kind][entries[i]] = length
	}
}

func (d *deployment) sendWithoutDelivery() {
	await[any](d.senders, "/pause-courier", true, nil)
	d.senders.untilShared("commands that send", func() { d.add("sender") })
}

// deliver waits until the receivers have all durable messages, and checks all lists.
func (d *deployment) deliver() {
	await[any](d.senders, "/pause-courier", false, nil)
	sent := await[List](d.senders, "/read/sender", nil, nil).Entries
	require.Len(d.t, sent, len(d.added["sender"]))
	d.requireAnswers("sender", sent)
	for _, kind := range receivers {
		want := len(sent) + len(d.added[kind])
		entries := await(d.senders, "/read/"+kind, nil, func(l List) bool { return len(l.Entries) >= want }).Entries
		require.Len(d.t, entries, want, kind)
		d.requireAnswers(kind, entries)
		require.Equal(d.t, sent, slices.DeleteFunc(entries, func(e string) bool { return !strings.HasPrefix(e, "sender") }), kind)
	}
}

func (d *deployment) requireAnswers(kind string, entries []string) {
	for entry, length := range d.added[kind] {
		require.Equal(d.t, length, slices.Index(entries, entry)+1, "the position of %s", entry)
	}
}

// beginSagas begins a burst of sagas, whose calls don't return until [deployment.finishSagas].
func (d *deployment) beginSagas() (ids []string) {
	ids = d.newNames("job")
	await[Calls](d.senders, "/hold-calls", true, nil)
	await[any](d.senders, "/begin", ids, nil)
	d.awaitUse(permits, burstSize-permits)
	return ids
}

func (d *deployment) awaitUse(inUse, waiting int) {
	await(d.senders, "/limit", nil, func(s saga.LimitStatus) bool { return s.InUse == inUse && s.Waiting == waiting })
}

func (d *deployment) finishSagas(ids []string) {
	d.awaitUse(permits, burstSize-permits)
	await(d.senders, "/hold-calls", true, func(c Calls) bool { return c.Open >= permits })
	await[Calls](d.senders, "/hold-calls", false, nil)
	await(d.senders, "/status", ids, func(all []saga.Status) bool {
		return !slices.ContainsFunc(all, func(s saga.Status) bool { return s != saga.Completed })
	})
	d.awaitUse(0, 0)
	require.Equal(d.t, Calls{Most: permits}, await[Calls](d.senders, "/hold-calls", false, nil))
}

// replace stops n in the middle of its work, and requires that the next version completes it.
func (d *deployment) replace(n *node, next string) {
	d.sendWithoutDelivery()
	var sagas []string
	if n == d.receivers {
		sagas = d.beginSagas()
	}
	require.Zero(d.t, n.Stop(syscall.SIGTERM), "the exit code of the %s", n.role)
	d.start(n, next, "1h")
	d.repeatCommands()
	d.deliver()
	if sagas != nil {
		d.finishSagas(sagas)
	}
}

// repeatCommands requires that the event-sourced lists answer all earlier commands as they did before.
// It leaves out the durable state, which remembers only the answers of its last append.
func (d *deployment) repeatCommands() {
	for _, kind := range []string{"events", "sender"} {
		entries := slices.Sorted(maps.Keys(d.added[kind]))
		for i, length := range await[[]int](d.senders, "/add/"+kind, entries, nil) {
			require.Equal(d.t, d.added[kind][entries[i]], length, "the repeated answer for %s", entries[i])
		}
	}
}

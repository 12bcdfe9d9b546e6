package main

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/internal/baseline"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var fromBaseline = flag.Bool("baseline", false, "update a cluster from the newest release, back, and forward again; needs the git history")

func TestMain(m *testing.M) {
	flag.Parse()
	if *fromBaseline {
		os.Exit(pgtest.Tests{M: m}.Run())
	}
	os.Exit(m.Run())
}

const (
	patience = 2 * time.Minute // limits each wait
	nodes    = 2
	// deletedList is deleted by the working tree, and its erasure is still pending at the rollback.
	deletedList = watched + "/deleted"
)

var (
	// busyLists receive commands during the whole test.
	busyLists = []string{growing + "/a", growing + "/b", compacted + "/a", compacted + "/b", durable + "/a", durable + "/b"}
	// quietLists are written only by the working tree. The last one has no snapshots.
	quietLists = []string{growing + "/quiet", compacted + "/quiet", durable + "/quiet", watched + "/quiet"}
)

func typeOf(list string) string {
	name, _, _ := strings.Cut(list, "/")
	return name
}

// A cluster on PostgreSQL rolls from the release to the working tree, back, and forward again. Meanwhile clients
// send and repeat commands, and reminders are due.
func TestBookkeepingSurvivesAnUpdateItsRollbackAndAnotherUpdate(t *testing.T) {
	if !*fromBaseline {
		t.Skip("it compiles the newest release; run it with -baseline")
	}
	released := baseline.Released(t).BuildCopy(t, "", "testdata/version.go")
	working := baseline.Working(t).Build(t, "e2e/upgrade/bookkeeping", "")
	d := deploy(t, released)
	stopLoad := d.load()
	d.awaitProgress()

	d.roll(working)
	d.requireNewFieldComplete()
	d.writeQuietLists()
	d.requireReuseRefused()
	d.deleteWithManyTags()
	d.awaitNotes(busyLists)

	d.roll(released)
	d.retryQuietLists()
	d.requireReuseRefused()
	d.requireDeletionKept()

	d.roll(working)
	d.retryQuietLists()
	d.requireReuseRefused()
	d.requireDeletionKept()
	stopLoad()
	d.requireNewFieldComplete()
	for _, c := range d.clients {
		require.Equal(t, upTo(int(c.acknowledged.Load())), d.read(c.list).List.Entries, c.list)
		t.Logf("%s has %d entries", c.list, c.acknowledged.Load())
	}
}

func upTo(last int) (numbers []int) {
	for n := 1; n <= last; n++ {
		numbers = append(numbers, n)
	}
	return numbers
}

// deployment holds the processes of the service, and their clients.
type deployment struct {
	t                 *testing.T
	kit               *multinode.Cluster
	data              string
	journal           *postgres.Store // the test only reads it
	listen, endpoints []string
	processes         [nodes]*multinode.Process
	clients           []*client
}

func deploy(t *testing.T, program string) *deployment {
	data := pgtest.Database(t)
	d := &deployment{t: t, kit: multinode.New(t, multinode.Config{Timeout: patience}), data: data}
	for range nodes {
		d.listen, d.endpoints = append(d.listen, d.kit.FreeAddr()), append(d.endpoints, d.kit.FreeAddr())
	}
	d.start(0, program, "100ms", 1) // the first seed forms the cluster at once
	d.start(1, program, "1h", nodes)
	return d
}

// start starts a node, and waits until it sees the given number of members.
func (d *deployment) start(node int, program, seedTimeout string, members int) {
	d.processes[node] = d.kit.Start(fmt.Sprint("node-", node), multinode.Program{
		Path: program,
		Args: []string{"-listen", d.listen[node], "-seeds", strings.Join(d.listen, ","), "-http", d.endpoints[node], "-management", "none", "-data", d.data},
		// No node crashes in this test, so a pause of a busy machine must not count as a crash.
		Env: []string{"TROUPE_CLUSTER_HEARTBEAT_ACCEPTABLE_PAUSE=30s", "TROUPE_CLUSTER_MEMBERSHIP_SEED_TIMEOUT=" + seedTimeout},
	})
	await(d, node, "/members", nil, func(n int) bool { return n == members })
}

// await calls [baseline.Await] for a path of a node's current process.
func await[Out any](d *deployment, node int, path string, in any, holds func(Out) bool) Out {
	d.t.Helper()
	return baseline.Await(d.t, d.processes[node], patience, "http://"+d.endpoints[node]+path, in, holds)
}

func (d *deployment) read(list string) View { return await[View](d, 0, "/read/"+list, nil, nil) }

func (d *deployment) change(list string, c Change) Answer {
	return await[Answer](d, 0, "/change/"+list, c, nil)
}

// store opens the journal at its first use, which must follow the first update. So the release creates the
// tables, and the service itself migrates them.
func (d *deployment) store() *postgres.Store {
	if d.journal == nil {
		journal, err := postgres.Open(d.t.Context(), d.data, postgres.Config{Timeout: patience})
		require.NoError(d.t, err)
		d.t.Cleanup(func() { require.NoError(d.t, journal.Close()) })
		d.journal = journal
	}
	return d.journal
}

// load starts a client for each busy list. stop returns once their last commands are acknowledged.
func (d *deployment) load() (stop func()) {
	var running sync.WaitGroup
	ctx, stopping := d.t.Context(), make(chan struct{})
	for _, list := range busyLists {
		c := &client{list: list, endpoints: d.endpoints}
		d.clients = append(d.clients, c)
		running.Go(func() {
			err := c.run(ctx, stopping)
			if ctx.Err() == nil { // otherwise the test has already ended
				assert.NoError(d.t, err)
			}
		})
	}
	d.t.Cleanup(running.Wait)
	return func() {
		close(stopping)
		running.Wait()
	}
}

// roll replaces the nodes one at a time, so each entity recovers at least once in the new program.
func (d *deployment) roll(program string) {
	for node := nodes - 1; node >= 0; node-- {
		began := time.Now()
		require.Zero(d.t, d.processes[node].Stop(syscall.SIGTERM), "the exit code of node %d", node)
		d.start(node, program, "1h", nodes)
		d.awaitProgress()
		d.t.Logf("node %d is replaced after %.1f s", node, time.Since(began).Seconds())
	}
}

// awaitProgress waits until each busy list has received further commands, and its reminder again. The second
// delivery proves that the reminder has stayed after the first.
func (d *deployment) awaitProgress() {
	before := map[string]List{}
	for _, list := range busyLists {
		before[list] = d.read(list).List
	}
	for list, was := range before {
		now := await(d, 0, "/read/"+list, nil, func(v View) bool {
			hasTicked := typeOf(list) == durable || v.List.Ticks >= was.Ticks+2
			return d.t.Failed() || hasTicked && len(v.List.Entries) > len(was.Entries)+retryDistance
		}).List
		require.False(d.t, d.t.Failed(), "a client has failed")
		require.Equal(d.t, upTo(len(now.Entries)), now.Entries, list)
	}
}

// requireNewFieldComplete requires that the field Count includes the events that the release has stored.
func (d *deployment) requireNewFieldComplete() {
	for _, list := range busyLists {
		if typeOf(list) == growing {
			v := d.read(list)
			require.Equal(d.t, len(v.List.Entries)+v.List.Ticks, v.Count, list)
		}
	}
}

// awaitNotes waits until the newest snapshot of each list that has snapshots holds digests of requests.
func (d *deployment) awaitNotes(lists []string) {
	for _, list := range lists {
		if typeOf(list) != growing && typeOf(list) != compacted {
			continue
		}
		testkit.Eventually(d.t, patience, func() error {
			snapshot, err := d.store().LoadSnapshot(d.t.Context(), list, persistence.SeqMax)
			if err == nil && !bytes.Contains(snapshot.Payload, []byte("\x00requests ")) {
				err = fmt.Errorf("snapshot %d of %s has no digests", snapshot.Seq, list)
			}
			return err
		})
	}
}

// quietEntries is the length of a quiet list. Each entry takes two events, so a snapshot holds the first ids.
const quietEntries = snapshotEvery/2 + 1

// retryQuietLists sends all commands of the quiet lists, and requires that each has counted once.
func (d *deployment) retryQuietLists() {
	for _, list := range quietLists {
		for _, n := range upTo(quietEntries) {
			got := d.change(list, entry(n))
			require.True(d.t, confirms(list, got, entry(n)), "%s answers entry %d with %+v", list, n, got)
		}
		require.Equal(d.t, upTo(quietEntries), d.read(list).List.Entries, list)
	}
}

func (d *deployment) writeQuietLists() {
	d.retryQuietLists()
	d.awaitNotes(quietLists)
}

// requireReuseRefused sends each key of the quiet lists with another entry, through each node.
func (d *deployment) requireReuseRefused() {
	for _, list := range quietLists {
		for _, n := range upTo(quietEntries) {
			for node := range nodes {
				other := Change{Key: entry(n).Key, Entry: -n}
				require.Equal(d.t, Answer{Refusal: reused}, await[Answer](d, node, "/change/"+list, other, nil), "%s, entry %d", list, n)
			}
		}
	}
}

var deletion = Change{Key: "deletion", Delete: true}

// deleteWithManyTags leaves a deletion of two events in the journal, followed by a new entry.
func (d *deployment) deleteWithManyTags() {
	await[any](d, 0, "/pause", nil, nil)
	for _, n := range upTo(2) {
		command := entry(n)
		for i := range persistence.TagsMax {
			command.Tags = append(command.Tags, fmt.Sprint("tag-", n, "-", i))
		}
		require.Equal(d.t, Answer{Length: n}, d.change(deletedList, command))
	}
	require.Equal(d.t, Answer{}, d.change(deletedList, deletion))
	require.Equal(d.t, Answer{Length: 1}, d.change(deletedList, entry(3)))

	deletions := 0
	for e, err := range d.store().Replay(d.t.Context(), deletedList, 1, persistence.SeqMax) {
		require.NoError(d.t, err)
		if e.Name == persistence.DeletedName {
			deletions++
		}
	}
	require.Equal(d.t, 2, deletions, "the paused projection delays the erasure")
}

// requireDeletionKept requires that no retry brings a deleted entry back, or deletes the later one.
func (d *deployment) requireDeletionKept() {
	require.Equal(d.t, Answer{Refusal: repeated}, d.change(deletedList, entry(1)))
	require.Equal(d.t, Answer{}, d.change(deletedList, deletion))
	require.Equal(d.t, []int{3}, d.read(deletedList).List.Entries)
}

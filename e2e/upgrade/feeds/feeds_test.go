package main

import (
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-go/troupe/e2e/internal/baseline"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var fromBaseline = flag.Bool("baseline", false, "update a cluster from the newest release to the working tree, and back; needs the git history")

func TestMain(m *testing.M) {
	flag.Parse()
	if *fromBaseline {
		os.Exit(pgtest.Tests{M: m}.Run())
	}
	os.Exit(m.Run())
}

const (
	patience                    = 3 * time.Minute
	nodes, partitions, entities = 3, 6, 12
	// sender is the node that hosts no entities, and so reaches the journal only through the others.
	sender = nodes - 1
)

// deployment is the broker and the processes of the service.
type deployment struct {
	t                 *testing.T
	kit               *multinode.Cluster
	data              string
	listen, endpoints [nodes]string
	processes         [nodes]*multinode.Process
	lines             []string // what each diary should contain

	broker                *kfake.Cluster
	brokerAddr, brokerDir string
	client                *kgo.Client
}

func deploy(t *testing.T, data, program string, versions *kversion.Versions) *deployment {
	d := &deployment{t: t, kit: multinode.New(t, multinode.Config{Timeout: patience}), data: data, brokerDir: t.TempDir()}
	d.brokerAddr = d.kit.FreeAddr()
	d.startBroker(versions)
	t.Cleanup(func() { d.broker.Close() })
	_, err := kadm.NewClient(d.client).CreateTopic(t.Context(), partitions, 1, nil, topic)
	require.NoError(t, err)
	for node := range nodes {
		d.listen[node], d.endpoints[node] = d.kit.FreeAddr(), d.kit.FreeAddr()
	}
	d.startAll(program)
	d.write()
	// Without topic ids, duplicates stop a partition in which the group has committed nothing.
	testkit.Eventually(t, patience, func() error {
		offsets, err := kadm.NewClient(d.client).FetchOffsets(t.Context(), group)
		for p := range int32(partitions) {
			if offsets[topic][p].At != 1 {
				return fmt.Errorf("partition %d isn't committed: %v", p, err)
			}
		}
		return nil
	})
	return d
}

func (d *deployment) startBroker(versions *kversion.Versions) {
	_, text, _ := net.SplitHostPort(d.brokerAddr)
	port, err := strconv.Atoi(text)
	require.NoError(d.t, err)
	d.broker, err = kfake.NewCluster(kfake.Ports(port), kfake.DataDir(d.brokerDir), kfake.MaxVersions(versions))
	require.NoError(d.t, err)
	d.client, err = kgo.NewClient(kgo.SeedBrokers(d.brokerAddr), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(d.t, err)
	d.t.Cleanup(d.client.Close)
}

func (d *deployment) startAll(program string) {
	d.start(0, program, "100ms")
	d.await(0, func(s Status) bool { return s.Up == 1 }) // the first node creates the tables
	for node := 1; node < nodes; node++ {
		d.start(node, program, "30s")
	}
	d.awaitSpread()
}

// start starts a node. A short seedTimeout lets the first seed form the cluster.
func (d *deployment) start(node int, program, seedTimeout string) {
	// No node crashes in this test, so a pause of a busy machine must not count as a crash.
	env := []string{"TROUPE_CLUSTER_HEARTBEAT_ACCEPTABLE_PAUSE=30s", "TROUPE_CLUSTER_MEMBERSHIP_SEED_TIMEOUT=" + seedTimeout}
	if node != sender {
		env = append(env, "TROUPE_CLUSTER_ROLES="+hostRole)
	}
	d.processes[node] = d.kit.Start(fmt.Sprint("node-", node), multinode.Program{Path: program, Env: env, Args: []string{
		"-listen", d.listen[node], "-seeds", strings.Join(d.listen[:], ","), "-http", d.endpoints[node], "-management", "none",
		"-data", d.data, "-broker", d.brokerAddr,
	}})
}

func (d *deployment) stop(node int) {
	require.Zero(d.t, d.processes[node].Stop(syscall.SIGTERM), "the exit code of node %d", node)
}

func (d *deployment) await(node int, holds func(Status) bool) Status {
	d.t.Helper()
	return baseline.Await(d.t, d.processes[node], patience, "http://"+d.endpoints[node]+"/status", nil, holds)
}

// awaitSpread waits until all nodes are up, and each has its share of the partitions.
func (d *deployment) awaitSpread() {
	d.t.Helper()
	for node := range nodes {
		d.await(node, func(s Status) bool { return s.Up == nodes && s.Partitions == partitions/nodes })
	}
}

// produce appends a new line for each diary to the topic.
func (d *deployment) produce() (line string) {
	line = fmt.Sprint("line ", len(d.lines))
	d.lines = append(d.lines, line)
	for id := range int32(entities) {
		record := &kgo.Record{Topic: topic, Partition: id % partitions, Key: fmt.Append(nil, id), Value: []byte(line)}
		require.NoError(d.t, d.client.ProduceSync(d.t.Context(), record).FirstErr())
	}
	return line
}

// write produces a line, and checks that each diary then has every line once. A diary receives its records in
// order, so it has seen the repeated ones by then.
func (d *deployment) write() {
	d.t.Helper()
	line := d.produce()
	for id := range entities {
		url := fmt.Sprintf("http://%s/diary/%d", d.endpoints[sender], id)
		diary := baseline.Await(d.t, d.processes[sender], patience, url, nil, func(s Diary) bool { return slices.Contains(s.Lines, line) })
		require.Equal(d.t, d.lines, diary.Lines, "diary %d", id)
	}
}

// replace restarts the nodes with a program, one at a time, and checks the diaries after each.
func (d *deployment) replace(program string, order ...int) {
	d.t.Helper()
	for _, node := range order {
		d.stop(node)
		d.start(node, program, "30s")
		d.awaitSpread()
		d.write()
		d.await(node, func(s Status) bool { return s.Duplicates > 0 })
	}
}

// loseRecordsAndOffsets stops the service. Meanwhile the broker forgets the group, and deletes records that
// it hasn't read.
func (d *deployment) loseRecordsAndOffsets() {
	for node := nodes - 1; node >= 0; node-- {
		d.stop(node)
	}
	d.produce()
	admin := kadm.NewClient(d.client)
	ends, err := admin.ListEndOffsets(d.t.Context(), topic)
	require.NoError(d.t, err)
	_, err = admin.DeleteRecords(d.t.Context(), ends.Offsets())
	require.NoError(d.t, err)
	testkit.Eventually(d.t, patience, func() error { _, err := admin.DeleteGroup(d.t.Context(), group); return err })
}

// Each move of a partition repeats all of its records. The order of the nodes lets each version read for the
// entities of the other, and lets the working tree read while all hosts run the release.
func TestEachRecordHasOneEffectThroughAnUpdateAndItsRollback(t *testing.T) {
	if !*fromBaseline {
		t.Skip("it compiles the newest release; run it with -baseline")
	}
	released, working := baseline.Released(t).BuildCopy(t, ""), baseline.Working(t).Build(t, "e2e/upgrade/feeds", "")
	file := func(t testing.TB) string { return filepath.Join(t.TempDir(), "diaries.db") }
	for name, c := range map[string]struct {
		store  func(testing.TB) string
		broker *kversion.Versions // the broker's version until all nodes are updated
	}{
		"SQLite, topics with ids":          {file, kversion.Stable()},
		"SQLite, topics that gain ids":     {file, kversion.V3_0_0()},
		"PostgreSQL, topics that gain ids": {pgtest.Database, kversion.V3_0_0()},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := deploy(t, c.store(t), released, c.broker)
			d.replace(working, sender, 1, 0)

			d.broker.Close()
			d.startBroker(kversion.Stable())
			d.replace(working, 1) // its partitions repeat records from before the upgrade; the sender's continue

			d.replace(released, 1, 0, sender)
			d.replace(working, 0, 1, sender)

			d.loseRecordsAndOffsets()
			d.startAll(working)
			read := (len(d.lines) - 1) * entities / partitions
			for node := range nodes {
				for _, cause := range d.await(node, func(s Status) bool { return len(s.Stopped) == partitions/nodes }).Stopped {
					require.Contains(t, cause, fmt.Sprintf("to %d may be unread", read+entities/partitions-1))
				}
			}
		})
	}
}

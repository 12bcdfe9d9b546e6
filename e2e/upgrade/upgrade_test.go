package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/troupe-go/troupe/e2e/internal/baseline"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var (
	fromBaseline = flag.Bool("baseline", false, "update a cluster from the newest release to the working tree, and back; needs the git history")
	patience     = flag.Duration("patience", 2*time.Minute, "the limit of each wait, which tells a slow machine from a cluster that is stuck")
)

func TestMain(m *testing.M) {
	flag.Parse()
	if *fromBaseline {
		os.Exit(pgtest.Tests{M: m}.Run())
	}
	os.Exit(m.Run())
}

const (
	nodes      = 3
	partitions = 6
	// The versions of the service, for cluster.appVersion.
	releasedVersion, workingVersion = "1.0.0", "2.0.0"
)

// build is the service, compiled with one version of Troupe.
type build struct{ path, version string }

// buildBoth compiles the service with the newest release, and with the working tree.
func buildBoth(t *testing.T) (released, working build) {
	return build{baseline.Released(t).BuildCopy(t, releasedVersion), releasedVersion},
		build{baseline.Working(t).Build(t, "e2e/upgrade", workingVersion), workingVersion}
}

// deployment is the processes of the service.
type deployment struct {
	*client
	kit          *multinode.Cluster
	data, broker string
	listen       []string
	processes    [nodes]*multinode.Process
	versions     [nodes]string
}

func deploy(t *testing.T, data string, b build) *deployment {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(partitions, topic))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	d := &deployment{kit: multinode.New(t, multinode.Config{Timeout: *patience}), data: data, broker: broker.ListenAddrs()[0]}
	var endpoints []string
	for range nodes {
		d.listen, endpoints = append(d.listen, d.kit.FreeAddr()), append(endpoints, d.kit.FreeAddr())
	}
	d.client = newClient(t, endpoints, d.broker)
	d.start(0, b)
	d.awaitMembers(1) // the first node creates the tables
	for node := 1; node < nodes; node++ {
		d.start(node, b)
	}
	d.awaitMembers(nodes)
	return d
}

func (d *deployment) start(node int, b build) {
	d.versions[node] = b.version
	d.processes[node] = d.kit.Start(fmt.Sprint("node-", node), multinode.Program{
		Path: b.path,
		Args: []string{
			"-listen", d.listen[node], "-seeds", strings.Join(d.listen, ","), "-http", d.endpoints[node], "-management", "none",
			"-data", d.data, "-broker", d.broker,
		},
		// No node crashes in this test, so a pause of a busy machine must not count as a crash.
		Env: []string{"TROUPE_CLUSTER_HEARTBEAT_ACCEPTABLE_PAUSE=30s", "TROUPE_CLUSTER_MEMBERSHIP_SEED_TIMEOUT=" + d.seedTimeout(node)},
	})
}

// seedTimeout lets the first seed form the cluster at once, and keeps it from forming another when it restarts.
func (d *deployment) seedTimeout(node int) string {
	if node == 0 && d.processes[0] == nil {
		return "100ms"
	}
	return "30s"
}

// awaitMembers waits until each of the first nodes is ready, and sees the others with their versions.
func (d *deployment) awaitMembers(count int) {
	d.t.Helper()
	want := slices.Sorted(slices.Values(d.versions[:count]))
	for node := range count {
		d.await(func() error {
			got, err := post[[]string](d.client, node, "/members", Done{})
			slices.Sort(got)
			if err == nil && !slices.Equal(got, want) {
				err = fmt.Errorf("node %d sees the versions %v, not %v", node, got, want)
			}
			return err
		})
	}
}

// update replaces the nodes one at a time. Every component has to work after each replacement, and so
// also while the versions are mixed.
func (d *deployment) update(from, to build) {
	held := d.hold(from.version)
	for node := nodes - 1; node >= 0; node-- {
		began := time.Now()
		require.Zero(d.t, d.processes[node].Stop(syscall.SIGTERM), "the exit code of node %d", node)
		left := time.Now()
		d.start(node, to)
		d.awaitMembers(nodes)
		joined := time.Now()
		d.settle()
		if node == 1 && to.version == workingVersion { // shards go to the newest version, so now both versions host accounts
			d.awaitStreamsBetween(from.version, to.version)
		}
		d.t.Logf("node %d to version %s: %.1f s to leave, %.1f s to join, %.1f s to finish the jobs",
			node, to.version, left.Sub(began).Seconds(), joined.Sub(left).Seconds(), time.Since(joined).Seconds())
	}
	d.resume(held, from.version, to.version)
}

// TestEveryComponentSurvivesAnUpdateAndItsRollback replaces each node of the newest release by a node of the working
// tree, and then the other way round. Meanwhile sagas run and wait, records arrive, reminders are due and streams are open.
func TestEveryComponentSurvivesAnUpdateAndItsRollback(t *testing.T) {
	if !*fromBaseline {
		t.Skip("it compiles the newest release; run it with -baseline")
	}
	released, working := buildBoth(t)
	for name, store := range map[string]func(*testing.T) string{
		"SQLite":     func(t *testing.T) string { return filepath.Join(t.TempDir(), "upgrade.db") },
		"PostgreSQL": func(t *testing.T) string { return pgtest.Database(t) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := deploy(t, store(t), released)
			stopStreams := d.followStreams()
			d.awaitSpread()
			stopLoad := d.load()
			d.update(released, working)
			d.awaitSpread()
			d.update(working, released)
			d.awaitSpread()
			stopLoad()
			d.settle()
			stopStreams()
			d.requireExactlyOnce()
		})
	}
}

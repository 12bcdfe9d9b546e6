package main

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/internal/baseline"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var fromBaseline = flag.Bool("baseline", false, "update a cluster from the newest release to the working tree, and back; needs the git history")

const (
	releasedVersion, workingVersion = "1.0.0", "2.0.0"
	// backlogPerNode is 30 s of work, which is more than a node can finish while it stops.
	backlogPerNode = 600
	// patience limits each wait.
	patience = 2 * time.Minute
	// droppedAfter is how long no result may arrive before the missing jobs count as dropped.
	droppedAfter = 10 * time.Second
)

// deployment is a cluster of real processes.
type deployment struct {
	t                 *testing.T
	kit               *multinode.Cluster
	results           string
	listen, endpoints []string
	processes         []*multinode.Process
	sent              int
}

// tally counts the jobs of a deployment.
type tally struct {
	sent    int
	missing int            // jobs that haven't run
	failed  map[string]int // jobs that have run after the node's services had stopped, by version
}

func (c tally) lost() int { return c.missing + c.failed[releasedVersion] + c.failed[workingVersion] }

func (c tally) String() string {
	return fmt.Sprintf("of %d jobs, %d were dropped, %d failed on the release, and %d failed on the working tree",
		c.sent, c.missing, c.failed[releasedVersion], c.failed[workingVersion])
}

func deploy(t *testing.T, nodes int, program string) *deployment {
	d := &deployment{
		t: t, kit: multinode.New(t, multinode.Config{Timeout: patience}),
		results: filepath.Join(t.TempDir(), "results"), processes: make([]*multinode.Process, nodes),
	}
	require.NoError(t, os.WriteFile(d.results, nil, 0o600))
	for range nodes {
		d.listen, d.endpoints = append(d.listen, d.kit.FreeAddr()), append(d.endpoints, d.kit.FreeAddr())
	}
	for node := range nodes {
		d.start(node, program)
	}
	d.awaitReady()
	return d
}

func (d *deployment) start(node int, program string) {
	seedTimeout := "30s" // a restarted first seed must not form a second cluster
	if d.processes[0] == nil {
		seedTimeout = "100ms"
	}
	d.processes[node] = d.kit.Start(fmt.Sprint("node-", node), multinode.Program{
		Path: program,
		Args: []string{
			"-listen", d.listen[node], "-seeds", strings.Join(d.listen, ","), "-http", d.endpoints[node],
			"-management", "none", "-results", d.results,
		},
		// No node crashes in this test, so a pause of a busy machine must not count as a crash.
		Env: []string{"TROUPE_CLUSTER_HEARTBEAT_ACCEPTABLE_PAUSE=30s", "TROUPE_CLUSTER_MEMBERSHIP_SEED_TIMEOUT=" + seedTimeout},
	})
}

func (d *deployment) post(node int, path string) error {
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Post("http://"+d.endpoints[node]+path, "", nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s on node %d: %s", path, node, response.Status)
	}
	return nil
}

func (d *deployment) awaitReady() {
	for node := range d.processes {
		testkit.Eventually(d.t, patience, func() error { return d.post(node, fmt.Sprint("/ready/", len(d.processes))) })
	}
}

// count reads the results so far, and checks that no job has run twice.
func (d *deployment) count() tally {
	text, err := os.ReadFile(d.results)
	require.NoError(d.t, err)
	seen, failed := map[string]bool{}, map[string]int{}
	for line := range strings.Lines(string(text)) {
		if !strings.HasSuffix(line, "\n") { // a node is still writing it
			break
		}
		fields := strings.Fields(line)
		id, succeeded, version := fields[0], fields[1], fields[2]
		require.False(d.t, seen[id], "job %s has run twice", id)
		seen[id] = true
		if succeeded != "true" {
			failed[version]++
		}
	}
	return tally{sent: d.sent, missing: d.sent - len(seen), failed: failed}
}

// update replaces one node after the other. Before each stop, all nodes top up the backlog.
func (d *deployment) update(program string) {
	for node := range d.processes {
		each := max(backlogPerNode-d.count().missing/len(d.processes), backlogPerNode/10)
		for sender := range d.processes {
			require.NoError(d.t, d.post(sender, fmt.Sprintf("/jobs/%d/%d", d.sent, each)))
			d.sent += each
		}
		began := time.Now()
		require.Zero(d.t, d.processes[node].Stop(syscall.SIGTERM), "the exit code of node %d", node)
		d.t.Logf("node %d has stopped in %.1f s", node, time.Since(began).Seconds())
		d.start(node, program)
		d.awaitReady()
	}
}

// finish lets the cluster work off its backlog, and returns the final counts.
func (d *deployment) finish() tally {
	for node := range d.processes {
		require.NoError(d.t, d.post(node, "/hurry"))
	}
	last, changedAt := d.count(), time.Now()
	for last.missing > 0 && time.Since(changedAt) < droppedAfter {
		time.Sleep(jobTime)
		if now := d.count(); now.missing != last.missing {
			last, changedAt = now, time.Now()
		}
	}
	return last
}

// The test restarts every node twice. One cluster runs the release throughout, and the other is
// updated to the working tree and rolled back. With three nodes, jobs also wait at their senders.
// With two, the whole backlog ends up in one node's queue, and has to be handed over at each stop.
func TestAnUpdateAndItsRollbackLoseNoMoreJobsThanTheReleaseAlone(t *testing.T) {
	if !*fromBaseline {
		t.Skip("it compiles the newest release; run it with -baseline")
	}
	released := baseline.Released(t).BuildCopy(t, releasedVersion)
	working := baseline.Working(t).Build(t, "e2e/upgrade/workers", workingVersion)
	for _, nodes := range []int{2, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			rollTo := func(program string, result *tally) func(*testing.T) {
				return func(t *testing.T) {
					t.Parallel()
					d := deploy(t, nodes, released)
					d.update(program)
					d.update(released)
					*result = d.finish()
				}
			}
			var alone, mixed tally
			t.Run("clusters", func(t *testing.T) { // returns when both parallel subtests have ended
				t.Run("the release alone", rollTo(released, &alone))
				t.Run("update and rollback", rollTo(working, &mixed))
			})
			t.Log("the release alone:", alone)
			t.Log("update and rollback:", mixed)
			require.Zero(t, mixed.missing, "dropped jobs")
			require.LessOrEqual(t, mixed.lost(), alone.lost(), "dropped and failed jobs")
		})
	}
}

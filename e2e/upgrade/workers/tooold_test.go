package main

import (
	"flag"
	"fmt"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/internal/baseline"
	"github.com/troupe-go/troupe/testkit"
)

var tooOld = flag.String("too-old", "", "the `commit` of a release that can't share a cluster with the working tree; needs the git history")

// refusedFor is how long a refused node is watched. In this time it gives up on the member that it
// has chosen, asks its seeds again, and would form a cluster if it found none.
const refusedFor = 12 * time.Second

// Nodes 0 and 1 form a cluster, and node 2 asks node 0 to admit it. Node 2 is its own first seed, so
// it would be allowed to form a second cluster. The flag -baseline.commit must name a release
// that accepts both other builds.
func TestATooOldReleaseAndTheWorkingTreeNeverShareACluster(t *testing.T) {
	if *tooOld == "" {
		t.Skip("it compiles two releases; run it with -too-old")
	}
	old, between := buildWith(t, baseline.At(t, *tooOld)), buildWith(t, baseline.Released(t))
	working := baseline.Working(t).Build(t, "e2e/upgrade/workers", workingVersion)
	for title, c := range map[string]struct {
		programs      [3]string
		warner, named int // the node that logs the refusal, and the node whose address is in that line
	}{
		"a new node asks an old cluster":    {[3]string{old, old, working}, 2, 0},
		"an old node asks a new cluster":    {[3]string{working, working, old}, 0, 2},
		"a new node asks a member between":  {[3]string{between, old, working}, 2, 1},
		"an old node asks a member between": {[3]string{between, working, old}, 1, 2},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			d := newDeployment(t, 3)
			awaitMembers := func(node, count int) {
				testkit.Eventually(t, patience, func() error {
					time.Sleep(100 * time.Millisecond)
					return d.post(node, fmt.Sprint("/ready/", count))
				})
			}
			d.startWith(0, c.programs[0], d.listen[:1], "2s")
			d.startWith(1, c.programs[1], d.listen[:1], "2s")
			awaitMembers(0, 2)
			awaitMembers(1, 2)

			d.startWith(2, c.programs[2], []string{d.listen[2], d.listen[0]}, "2s")
			t.Log(d.processes[c.warner].ErrLine(".*" + regexp.QuoteMeta(d.listen[c.named]) + " runs a release of Troupe before .*update in steps.*stop all nodes once.*"))
			for end := time.Now().Add(refusedFor); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
				require.NoError(t, d.post(0, "/ready/2"))
				require.NoError(t, d.post(1, "/ready/2"))
				require.Error(t, d.post(2, "/ready/1"), "the refused node has formed a cluster")
			}

			// Once the members that kept it out have left, the node joins the rest, or forms a cluster.
			members := 2
			require.Zero(t, d.processes[1].Stop(syscall.SIGTERM), "the exit code of node 1")
			if c.programs[0] != between {
				require.Zero(t, d.processes[0].Stop(syscall.SIGTERM), "the exit code of node 0")
				members = 1
			}
			awaitMembers(2, members)
		})
	}
}

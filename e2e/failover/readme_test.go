//go:build linux

package failover_test

import (
	"flag"
	"slices"
	"testing"
	"time"

	"github.com/troupe-go/troupe/e2e/internal/baseline"
	"github.com/troupe-go/troupe/internal/testing/measured"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var kills = flag.Int("failover.kills", 1, "how often to kill each kind of node, each time in a new cluster")

// With -v, this test prints the times that the manual states.
func TestTheFirstProgramAnswersAgainWithinASecond(t *testing.T) {
	skipUnlessEnabled(t)
	words := multinode.Program{Path: build(t, baseline.Working(t), firstProgram(t))}
	for _, victim := range []struct {
		name     string
		position int
	}{{"youngest", youngest}, {"oldest", oldest}} {
		var gaps []time.Duration
		for range *kills {
			t.Run(victim.name, func(t *testing.T) {
				c := newCluster(t, words)
				c.start()
				gap := c.kill(victim.position)
				measured.AtMost(t, gap, time.Second, "the time until all players answer again")
				gaps = append(gaps, gap.Round(time.Millisecond))
			})
		}
		slices.Sort(gaps)
		if len(gaps) > 0 {
			t.Logf("after kill -9 of the %s compute node, all players answer again in a median of %v; all kills: %v", victim.name, gaps[len(gaps)/2], gaps)
		}
	}
}

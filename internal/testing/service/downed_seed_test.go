package service_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// partitioned is a cluster whose first nodes have been cut off from the others, and have been downed.
type partitioned struct {
	installation
	nodes  []loggedNode
	cutOff int
}

// partition starts a node for each letter in names, and cuts the first cutOff of them off for two minutes.
// Only the nodes in withStore have a store.
func partition(t *testing.T, names, seeds, withStore string, cutOff int) partitioned {
	return partitionWith(t, (*memnet.Network).Cut, names, seeds, withStore, cutOff)
}

// partitionWith is like partition, but applies the given fault to the links.
func partitionWith(t *testing.T, fault func(net *memnet.Network, a, b string), names, seeds, withStore string, cutOff int) partitioned {
	p := partitioned{installation: installation{t, newRollDatabase(), memnet.New()}, cutOff: cutOff}
	for name := range strings.SplitSeq(names, "") {
		args := []string{"-seeds=" + strings.Join(strings.Split(seeds, ""), ":2551,") + ":2551"}
		if !strings.Contains(withStore, name) {
			args = append(args, "-data=none")
		}
		p.nodes = append(p.nodes, p.start(name+":2551", args...))
	}
	requireCluster(t, 20*time.Second, p.nodes...)
	p.change(func(a, b string) { fault(p.net, a, b) })
	t.Cleanup(func() { p.change(p.net.Heal) })
	requireCluster(t, 2*time.Minute, p.nodes[cutOff:]...)
	return p
}

func (p partitioned) change(link func(a, b string)) {
	for _, a := range p.nodes[:p.cutOff] {
		for _, b := range p.nodes[p.cutOff:] {
			link(a.Cluster().Self().Addr, b.Cluster().Self().Addr)
		}
	}
}

// firstSeedExits reports whether the process of the first seed would exit within five seconds.
func (p partitioned) firstSeedExits() bool { return p.firstSeedExitsWithin(5 * time.Second) }

func (p partitioned) firstSeedExitsWithin(d time.Duration) bool {
	ctx, cancel := context.WithTimeout(p.t.Context(), d)
	defer cancel()
	err := p.nodes[0].Stop(ctx)
	if ctx.Err() == nil {
		require.ErrorIs(p.t, err, cluster.ErrDowned)
	}
	return ctx.Err() == nil
}

func TestADownedFirstSeedExitsOnlyIfItsRestartIsSafe(t *testing.T) {
	for name, c := range map[string]struct {
		names, seeds, withStore string
		cutOff                  int
		waits                   bool
	}{
		"the only seed":                  {"abc", "a", "", 1, true},
		"the only seed, and a neighbour": {"abcde", "a", "", 2, true},
		"all seeds are cut off":          {"abcde", "ab", "", 2, true},
		"only the seed has a store":      {"abc", "a", "a", 1, true},
		"another seed survives":          {"abc", "ab", "", 1, false},
		"a survivor has a store":         {"abc", "a", "ac", 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := partition(t, c.names, c.seeds, c.withStore, c.cutOff)
				require.Equal(t, !c.waits, p.firstSeedExitsWithin(2*time.Second))
				require.Equal(t, c.waits, p.nodes[0].logs.Count(testkit.LogPattern{Level: zerolog.WarnLevel, Message: "doesn't exit until it reaches"}) > 0)
				p.change(p.net.Heal)
				require.True(t, p.firstSeedExits())
			})
		})
	}
}

// TCP repeats a survivor's attempt to connect up to two seconds after the partition has ended. A
// seed that restarted sooner wouldn't be invited, and would form a second cluster.
func TestADownedOnlySeedGivesTheSurvivorsTimeToReachItsAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := partition(t, "abc", "a", "", 1)
		p.change(p.net.Heal)
		require.False(t, p.firstSeedExitsWithin(2500*time.Millisecond))
		require.True(t, p.firstSeedExitsWithin(2*time.Second))
	})
}

func TestADownedOnlySeedExitsWhenAllSurvivorsHaveExited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := partition(t, "abc", "a", "", 1)
		require.NoError(t, p.nodes[1].Stop(t.Context()))
		p.net.Heal("a:2551", "b:2551")
		require.False(t, p.firstSeedExits())

		// The next process at that address is in no cluster, and says nothing about the other survivor.
		p.start("b:2551", "-data=none", "-seeds=a:2551")
		require.False(t, p.firstSeedExits())

		require.NoError(t, p.nodes[2].Stop(t.Context()))
		p.net.Heal("a:2551", "c:2551")
		require.True(t, p.firstSeedExits())
	})
}

// A stalled link accepts connections, as the machine of a paused process does, or a proxy during a partition.
func TestADownedOnlySeedWaitsForSurvivorsThatAcceptButDoNotAnswer(t *testing.T) {
	for name, secret := range map[string]string{"without a secret": "", "with a secret": oldSecret} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("CLUSTER_SECRET", secret)
			synctest.Test(t, func(t *testing.T) {
				p := partitionWith(t, (*memnet.Network).Stall, "abc", "a", "", 1)
				require.False(t, p.firstSeedExits())

				p.change(p.net.Heal)
				require.True(t, p.firstSeedExits())
			})
		})
	}
}

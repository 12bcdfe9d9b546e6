package node

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/examples/artifactstate/internal/httpapi"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/sharding"
)

func TestOnlyFreshReportsOfCurrentNodesAreSummed(t *testing.T) {
	now := time.Date(2026, 12, 24, 12, 0, 0, 0, time.UTC)
	ago := func(d time.Duration, node string, pairs int, commands uint64) dated {
		return dated{report{Node: node, Pairs: pairs, Commands: commands}, now.Add(-d)}
	}
	for title, c := range map[string]struct {
		reports []dated
		nodes   []string
		want    httpapi.Stats
	}{
		"all nodes count, and the oldest report says how old the sums are": {
			[]dated{ago(time.Second, "a:1", 3, 10), ago(1500*time.Millisecond, "b:1", 4, 20)}, []string{"a:1", "b:1"},
			httpapi.Stats{ActivePairs: 7, Commands: 30, AgeSeconds: 1.5},
		},
		"a node without a report is named": {
			[]dated{ago(0, "a:1", 3, 10)}, []string{"a:1", "b:1"},
			httpapi.Stats{ActivePairs: 3, Commands: 10, Missing: []string{"b:1"}},
		},
		"an old report doesn't count": {
			[]dated{ago(statsFresh, "a:1", 3, 10), ago(statsFresh+1, "b:1", 4, 20)}, []string{"a:1", "b:1"},
			httpapi.Stats{ActivePairs: 3, Commands: 10, AgeSeconds: 5, Missing: []string{"b:1"}},
		},
		"nor does that of a node that has left": {
			[]dated{ago(0, "a:1", 3, 10), ago(0, "b:1", 4, 20)}, []string{"a:1"},
			httpapi.Stats{ActivePairs: 3, Commands: 10},
		},
	} {
		t.Run(title, func(t *testing.T) {
			r := reports{}
			for _, d := range c.reports {
				r[d.Node] = d
			}
			r.forget(now)
			require.Equal(t, c.want, r.sum(now, c.nodes))
		})
	}
}

// Five nodes have 1, 2, 4, 8 and 16 pairs, so the sum shows which nodes were counted.
func TestTheFiguresSurviveTheirNodes(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) {
			c.Roles, c.System.Registry = []string{RoleEntity}, codec.NewRegistry()
			require.NoError(t, registerStats(c.System.Registry))
		}
		nodes := w.Start("a:1", "b:1", "c:1", "d:1", "e:1")
		collectors := map[*cluster.Cluster]actor.Ref[toCollector]{}
		for i, n := range nodes {
			var err error
			collectors[n], err = startStats(n, RoleEntity, func() sharding.Stats { return sharding.Stats{Entities: 1 << i, Delivered: 10} })
			require.NoError(t, err)
		}
		ask := func() (httpapi.Stats, error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return actor.Call(ctx, collectors[nodes[1]], statsQuery{})
		}
		await := func(what string, within time.Duration, pairs int, missing ...string) {
			w.Until(what, within, func() bool {
				s, err := ask()
				return err == nil && s.ActivePairs == pairs && s.Commands%10 == 0 && slices.Equal(s.Missing, missing)
			})
		}
		await("all five have reported", 5*time.Second, 31)
		w.Cut(nodes[4])
		await("the one that can't be reached is named", 8*time.Second, 15, "e:1")
		await("it is no member any more", 10*time.Second, 15)
		w.Cut(nodes[0]) // this node hosts the collector
		_, err := ask()
		require.Error(t, err, "nobody has the figures")
		await("another node has them", 12*time.Second, 14)
	})
}

package ddata_test

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// afterALostDelta makes three changes on one node: the first reaches all nodes, the second none, and a majority
// acknowledges the third. It returns what a majority of the other nodes then reads. No gossip repairs the loss.
func afterALostDelta[T ddata.Type[T]](t *testing.T, first, lost, acknowledged func(T) T) (read T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := startWith(t, w, ddata.Config{GossipEvery: time.Hour}, "a:1", "b:1", "c:1")
		key := use[T](t, nodes[0], "k")
		_, err := key.Update(t.Context(), ddata.All, first)
		require.NoError(t, err)
		require.NoError(t, key.UpdateAndLose(lost))
		_, err = key.Update(t.Context(), ddata.Majority, acknowledged)
		require.NoError(t, err)

		w.Cut(nodes[0].Cluster)
		read, err = use[T](t, nodes[1], "k").Get(t.Context(), ddata.Majority)
		require.NoError(t, err)
		w.Heal(nodes[0].Cluster)
	})
	return read
}

func TestAMajorityHasTheWholeEffectOfAnUpdateAfterALostDelta(t *testing.T) {
	type (
		set   = ddata.ORSet[string]
		grown = ddata.GSet[string]
		texts = ddata.LWWMap[string, string]
		sets  = ddata.ORMultiMap[string, string]
	)
	t.Run("a removal and an addition are retried", func(t *testing.T) {
		move := func(s set) set { return s.Remove("pen").Add("ink") }
		read := afterALostDelta(t, func(s set) set { return s.Add("pen") }, move, move)
		require.Equal(t, []string{"ink"}, slices.Collect(read.All()))
	})
	t.Run("an addition is retried with another one", func(t *testing.T) {
		read := afterALostDelta(t, func(s grown) grown { return s.Add("a") }, func(s grown) grown { return s.Add("b") },
			func(s grown) grown { return s.Add("b", "c") })
		require.Equal(t, []string{"a", "b", "c"}, slices.Sorted(read.All()))
	})
	t.Run("a move between the sets of a map is retried", func(t *testing.T) {
		move := func(m sets) sets { return m.Remove("open", "job").Add("done", "job") }
		read := afterALostDelta(t, func(m sets) sets { return m.Add("open", "job") }, move, move)
		require.False(t, read.Has("open", "job"))
	})
	t.Run("a key is renamed again", func(t *testing.T) {
		rename := func(m texts) texts { return m.Remove("old").Put("new", "x") }
		read := afterALostDelta(t, func(m texts) texts { return m.Put("old", "x") }, rename, rename)
		require.Equal(t, 1, read.Len())
	})
	t.Run("an overwritten entry is removed", func(t *testing.T) {
		read := afterALostDelta(t, func(m texts) texts { return m.Put("k", "1") }, func(m texts) texts { return m.Put("k", "2") },
			func(m texts) texts { return m.Remove("k") })
		require.Zero(t, read.Len())
	})
}

func TestAWriteThatFitsIntoNoMessageFails(t *testing.T) {
	short.Skip(t, "it is a stress test")
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := start(t, w, "a:1", "b:1")
		limited, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		filler := strings.Repeat("x", 128<<10)
		_, err := use[ddata.GSet[string]](t, nodes[0], "k").Update(limited, ddata.Majority, func(s ddata.GSet[string]) ddata.GSet[string] {
			for i := range 520 {
				s = s.Add(strconv.Itoa(i) + filler)
			}
			return s
		})
		require.ErrorIs(t, err, codec.ErrTooLarge)
		require.NoError(t, limited.Err(), "the write fails at once")
	})
}

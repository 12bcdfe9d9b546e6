package ddata_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/ddata/ddatatest"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/testkit"
)

func TestMemory(t *testing.T) {
	var m ddata.Memory
	ddatatest.Store(t, func(*testing.T) ddata.Store { return &m })
}

// broken is a store that can fail.
type broken struct {
	ddata.Memory
	load error
	save atomic.Pointer[error]
}

func (b *broken) Load(ctx context.Context, data string) ([]ddata.Record, error) {
	if b.load != nil {
		return nil, b.load
	}
	return b.Memory.Load(ctx, data)
}

func (b *broken) Save(ctx context.Context, data string, changes []ddata.Replacement) ([]ddata.Record, error) {
	if err := b.save.Load(); err != nil {
		return nil, *err
	}
	return b.Memory.Save(ctx, data, changes)
}

func durable(s ddata.Store) ddata.Config {
	return ddata.Config{GossipEvery: 100 * time.Millisecond, PruneAfter: 10 * time.Second, Durable: []string{"count", "set"}, Store: s}
}

// All nodes stop, and start again with what they had stored, before they know of each other.
func TestDurableKeysAreThereAfterARestart(t *testing.T) {
	var stores [3]ddata.Memory
	for round := range 3 {
		clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
			var nodes []*node
			for i := range len(stores) {
				n := w.Open(fmt.Sprintf("%c:1", 'a'+i))
				data, err := ddata.Start(n, durable(&stores[i]))
				require.NoError(t, err)
				nodes = append(nodes, &node{n, data})
				count, err := use[ddata.GCounter](t, nodes[i], "count").Get(context.Background(), ddata.Local)
				require.NoError(t, err)
				require.EqualValues(t, 3*round, count.Value())
			}
			w.AwaitUp(time.Minute)
			for i, n := range nodes {
				_, err := use[ddata.GCounter](t, n, "count").Update(context.Background(), ddata.All, func(c ddata.GCounter) ddata.GCounter { return c.Add(1) })
				require.NoError(t, err)
				change(t, n, "set/all", func(s ddata.ORSet[string]) ddata.ORSet[string] { return s.Add(fmt.Sprint(round, i)) })
				change(t, n, "other", ddata.Flag.On)
			}
			w.Until("all have all sets", time.Minute, func() bool {
				return !slices.ContainsFunc(nodes, func(n *node) bool {
					s, err := use[ddata.ORSet[string]](t, n, "set/all").Get(context.Background(), ddata.Local)
					return err != nil || s.Len() != 3*(round+1) || len(n.data.Traces("count")) != 3 // the traces of earlier nodes are gone
				})
			})
		})
	}
	records, err := stores[0].Load(context.Background(), "data")
	require.NoError(t, err)
	require.False(t, slices.ContainsFunc(records, func(r ddata.Record) bool { return r.Key == "other" }), "it isn't durable")
}

func TestStoresThatFail(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		down := errors.New("the disk is full")
		n := w.Open("a:1")
		w.AwaitUp(time.Minute)
		_, err := ddata.Start(n, durable(&broken{load: down}))
		require.ErrorIs(t, err, down)
		_, err = ddata.Start(n, ddata.Config{Durable: []string{""}})
		require.ErrorContains(t, err, "no Store")
		_, err = ddata.Start(n, ddata.Config{Durable: []string{"cart/*"}, Store: &broken{}})
		require.ErrorContains(t, err, "leave the * out")

		store := &broken{}
		store.save.Store(&down)
		data, err := ddata.Start(n, durable(store))
		require.NoError(t, err)
		set := use[ddata.GSet[string]](t, &node{n, data}, "set")
		add := func(s ddata.GSet[string]) ddata.GSet[string] { return s.Add("x") }
		for range 2 { // the second time there is nothing to change, but still nothing stored
			_, err = set.Update(context.Background(), ddata.Local, add)
			require.ErrorIs(t, err, ddata.ErrNotStored)
			require.ErrorIs(t, err, down)
		}
		store.save.Store(nil)
		_, err = set.Update(context.Background(), ddata.Local, add)
		require.NoError(t, err)
	})
}

// stuck is a store that ignores the context.
type stuck struct {
	ddata.Memory
	release chan struct{}
}

func (s *stuck) Save(_ context.Context, data string, changes []ddata.Replacement) ([]ddata.Record, error) {
	<-s.release
	return s.Memory.Save(context.Background(), data, changes)
}

func TestAStoreThatNeverReturnsIsReported(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		logs := testkit.NewLogs(t)
		w.Configure = func(c *clustertest.Config) { c.System.Logger = logs.Logger() }
		n := w.Open("a:1")
		w.AwaitUp(time.Minute)
		store := &stuck{release: make(chan struct{})}
		release := sync.OnceFunc(func() { close(store.release) })
		defer release()
		data, err := ddata.Start(n, durable(store))
		require.NoError(t, err)
		set := use[ddata.GSet[string]](t, &node{n, data}, "set")
		add := func(s ddata.GSet[string]) ddata.GSet[string] { return s.Add("x") }
		_, err = set.Update(context.Background(), ddata.Local, add)
		require.ErrorIs(t, err, ddata.ErrNotStored)
		time.Sleep(time.Minute)
		require.Equal(t, 1, logs.Count(testkit.LogPattern{Level: zerolog.ErrorLevel, Message: "hasn't returned"}))
		release()
		_, err = set.Update(context.Background(), ddata.Local, add)
		require.NoError(t, err)
		require.Equal(t, 1, logs.Count(testkit.LogPattern{Level: zerolog.InfoLevel, Message: "stored again"}))
	})
}

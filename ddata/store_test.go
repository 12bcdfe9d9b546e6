package ddata_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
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

func TestMemoryPassesTheStoreConformanceSuite(t *testing.T) {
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
				if round > 0 { // in the first round, the store doesn't have the key
					require.NoError(t, err)
				}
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

func TestFailuresOfTheStoreAreReturned(t *testing.T) {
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
		for range 2 { // the second update changes nothing, but the value still isn't stored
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
		time.Sleep(time.Millisecond) // the line is logged after the update has returned
		require.Equal(t, 1, logs.Count(testkit.LogPattern{Level: zerolog.InfoLevel, Message: "stored again"}))
	})
}

func TestANodeWithOtherSettingsRemovesNothingFromASharedStore(t *testing.T) {
	for name, odd := range map[string]ddata.Config{
		"fewer prefixes": {Durable: []string{"count"}},
		"an expiry":      {Durable: []string{"page/"}, Expire: []ddata.Expiry{{Prefix: "page/", After: time.Second}}},
	} {
		t.Run(name, func(t *testing.T) {
			clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
				odd.Store = &ddata.Memory{}
				n := startWith(t, w, ddata.Config{Durable: []string{"page/"}, Store: odd.Store}, "a:1")[0]
				update(t, n, "page/1", func(p page) page { return p.Set("before") })
				startWith(t, w, odd, "b:1")
				update(t, n, "page/2", func(p page) page { return p.Set("beside") })
				time.Sleep(5 * time.Second)
				w.Cut(n.Cluster) // so it doesn't repair the store when it stops
				time.Sleep(time.Second)
				records, err := odd.Store.Load(t.Context(), "data")
				require.NoError(t, err)
				require.Len(t, records, 2)
				w.Heal(n.Cluster)
			})
		})
	}
}

// picky is a store that fails for one key.
type picky struct {
	ddata.Memory
	fail func()
}

func (p *picky) Save(ctx context.Context, data string, changes []ddata.Replacement) ([]ddata.Record, error) {
	if slices.ContainsFunc(changes, func(c ddata.Replacement) bool { return c.Key == "set/bad" }) {
		p.fail()
	}
	return p.Memory.Save(ctx, data, changes)
}

type panicky struct{ ddata.Memory }

func (*panicky) Load(context.Context, string) ([]ddata.Record, error) { panic("no table") }

func TestUserCodeThatFailsHarmsOnlyItsKey(t *testing.T) {
	for name, fail := range map[string]func(){"panic": func() { panic("bad") }, "Goexit": runtime.Goexit} {
		t.Run(name, func(t *testing.T) {
			clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
				n := startWith(t, w, ddata.Config{Durable: []string{"set/"}, Store: &picky{fail: fail}}, "a:1")[0]
				_, err := use[words](t, n, "set/bad").Update(t.Context(), ddata.Local, adding("pen"))
				require.ErrorIs(t, err, ddata.ErrNotStored)
				require.ErrorContains(t, err, name)

				key := use[words](t, n, "set/good")
				var callers sync.WaitGroup
				for _, call := range []func(){
					func() { _, _ = key.Update(t.Context(), ddata.Local, func(s words) words { fail(); return s }) },
					func() { key.Changes(t.Context())(func(words) bool { fail(); return true }) },
				} {
					callers.Go(func() {
						defer func() { _ = recover() }()
						call()
					})
				}
				callers.Wait()
				for _, name := range []string{"set/a", "set/good", "set/z"} {
					update(t, n, name, adding("pen"))
				}
				_, err = ddata.Start(n.Cluster, ddata.Config{Name: "other", Store: &panicky{}})
				require.ErrorContains(t, err, "no table")
			})
		})
	}
}

// slow is a store whose writes take time.
type slow struct{ ddata.Memory }

func (s *slow) Save(ctx context.Context, data string, changes []ddata.Replacement) ([]ddata.Record, error) {
	time.Sleep(10 * time.Millisecond)
	others, err := s.Memory.Save(ctx, data, changes)
	time.Sleep(time.Duration(1+len(others)) * time.Millisecond)
	return others, err
}

// The nodes can't reach each other, so no node stores the changes of another.
func TestNodesTakeTurnsOnABusyDurableKey(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		var store slow
		var keys []ddata.Key[ddata.GCounter]
		for _, addr := range []string{"a:1", "b:1"} {
			n := w.Open(addr)
			data, err := ddata.Start(n, durable(&store))
			require.NoError(t, err)
			keys = append(keys, use[ddata.GCounter](t, &node{n, data}, "count"))
		}
		w.AwaitUp(time.Minute)
		w.Net.Cut("a:1", "b:1")
		defer w.Net.Heal("a:1", "b:1")
		var callers sync.WaitGroup
		end := time.Now().Add(2 * time.Second)
		for _, key := range keys {
			callers.Go(func() {
				for time.Now().Before(end) {
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					if _, err := key.Update(ctx, ddata.Local, func(c ddata.GCounter) ddata.GCounter { return c.Add(1) }); err != nil {
						t.Error(err)
					}
					cancel()
				}
			})
		}
		callers.Wait()
	})
}

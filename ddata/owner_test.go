package ddata_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

// onlyNode starts the only node of a cluster, or of one of its zones.
func onlyNode(w *clustertest.World, name, zone string) *cluster.Cluster {
	addr := name + zone + ":1"
	n := w.Open(addr, func(c *clustertest.Config) { c.Name, c.Zone, c.Seeds = name, zone, []string{addr} })
	w.AwaitUp(time.Minute, n)
	return n
}

func startData(t *testing.T, n *cluster.Cluster, cfg ddata.Config) *node {
	t.Helper()
	data, err := ddata.Start(n, cfg)
	require.NoError(t, err)
	return &node{n, data}
}

func stored(t *testing.T, s ddata.Store, data string) []ddata.Record {
	t.Helper()
	records, err := s.Load(t.Context(), data)
	require.NoError(t, err)
	return records
}

func TestTheKeysOfAnotherClusterAreRefused(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		cfg := durable(&ddata.Memory{})
		update(t, startData(t, onlyNode(w, "shop", ""), cfg), "set", adding("pen"))
		blog := onlyNode(w, "blog", "")
		_, err := ddata.Start(blog, cfg)
		require.ErrorContains(t, err, `belong to the cluster "shop", and this node to the cluster "blog"`)
		_, err = ddata.Start(blog, ddata.Config{Store: cfg.Store})
		require.Error(t, err, "a node without durable keys would delete the records")

		other := cfg
		other.Name = "blog"
		startData(t, blog, other)

		// The cluster was only renamed, and an operator follows the advice of the error.
		_, err = cfg.Store.Save(t.Context(), "troupe.owners", []ddata.Replacement{{Record: ddata.Record{Key: "data"}, Was: 1}})
		require.NoError(t, err)
		set, err := use[words](t, startData(t, blog, cfg), "set").Get(t.Context(), ddata.Majority)
		require.NoError(t, err)
		require.True(t, set.Has("pen"))
	})
}

func TestZonesShareStoredKeysOnlyIfTheyShareTheData(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		eu, us, cfg := onlyNode(w, "shop", "eu"), onlyNode(w, "shop", "us"), durable(&ddata.Memory{})
		startData(t, eu, cfg)
		startData(t, us, cfg)
		cfg.Name, cfg.OwnZone = "local", true
		startData(t, eu, cfg)
		_, err := ddata.Start(us, cfg)
		require.ErrorContains(t, err, `the zone "eu"`)
	})
}

// faulty is a node's connection to a store. Its writes call fault first.
type faulty struct {
	ddata.Store
	fault func() error
}

func (f faulty) Save(ctx context.Context, data string, changes []ddata.Replacement) ([]ddata.Record, error) {
	if err := f.fault(); err != nil {
		return nil, err
	}
	return f.Store.Save(context.WithoutCancel(ctx), data, changes)
}

// withWriteFaults runs test for several ways in which writes go wrong until repair is called.
func withWriteFaults(t *testing.T, test func(t *testing.T, w *clustertest.World, fault func() error, repair func())) {
	for name, fail := range map[string]func(repaired <-chan struct{}) error{
		"writes fail":  func(<-chan struct{}) error { return errors.New("the store is read-only") },
		"writes panic": func(<-chan struct{}) error { panic("no table") },
		"writes hang":  func(repaired <-chan struct{}) error { <-repaired; return nil },
	} {
		t.Run(name, func(t *testing.T) {
			clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
				repaired := make(chan struct{})
				repair := sync.OnceFunc(func() { close(repaired) })
				defer repair()
				test(t, w, func() error {
					select {
					case <-repaired:
						return nil
					default:
						return fail(repaired)
					}
				}, repair)
			})
		})
	}
}

func TestAClaimContinuesInTheBackground(t *testing.T) {
	withWriteFaults(t, func(t *testing.T, w *clustertest.World, fault func() error, repair func()) {
		store, shop := &ddata.Memory{}, onlyNode(w, "shop", "")
		began := time.Now()
		startData(t, shop, durable(faulty{store, fault}))
		require.LessOrEqual(t, time.Since(began), time.Second)
		time.Sleep(time.Minute)
		repair()
		time.Sleep(10 * time.Second)
		_, err := ddata.Start(onlyNode(w, "blog", ""), durable(store))
		require.ErrorContains(t, err, `"shop"`)
	})
}

func TestANodeThatLosesItsClaimStopsWithoutWriting(t *testing.T) {
	withWriteFaults(t, func(t *testing.T, w *clustertest.World, fault func() error, repair func()) {
		store := &ddata.Memory{}
		blog := startData(t, onlyNode(w, "blog", ""), durable(faulty{store, fault}))
		_, err := use[words](t, blog, "set").Update(t.Context(), ddata.Local, adding("draft"))
		require.ErrorIs(t, err, ddata.ErrNotStored)
		startData(t, onlyNode(w, "shop", ""), durable(store))
		time.Sleep(time.Second)
		books := stored(t, store, "troupe.owners")
		repair()
		w.Until("the node has stopped", 10*time.Second, blog.System().Stopped().IsOpen)
		require.ErrorContains(t, component.NodeFailure(blog.System()), `belong to the cluster "shop"`)
		require.Empty(t, stored(t, store, "data"))
		require.Equal(t, books, stored(t, store, "troupe.owners"))
	})
}

func TestANodeThatLosesItsClaimEndsItsRunWithAnError(t *testing.T) {
	withWriteFaults(t, func(t *testing.T, w *clustertest.World, fault func() error, repair func()) {
		store, shop := &ddata.Memory{}, onlyNode(w, "shop", "")
		blog := cluster.Runner{Name: "blog", Cluster: cluster.Config{Listen: "blog:1"}, Up: func(_ context.Context, cl *cluster.Cluster) error {
			startData(t, cl, durable(faulty{store, fault}))
			startData(t, shop, durable(store))
			repair()
			return nil
		}}
		blog.Cluster.Remote.Transport = w.Net.Node("blog:1")
		require.ErrorContains(t, blog.Run(t.Context()), `belong to the cluster "shop"`)
	})
}

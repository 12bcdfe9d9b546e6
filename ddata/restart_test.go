package ddata_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

func ownStores(n int) (stores []ddata.Store) {
	for range n {
		stores = append(stores, &ddata.Memory{})
	}
	return stores
}

// joinOn starts one more node on store, and waits until it is Up.
func joinOn(t *testing.T, w *clustertest.World, addr string, store ddata.Store) *node {
	n := startData(t, w.Open(addr), ddata.Config{Durable: []string{"set"}, Store: store})
	w.AwaitUp(time.Minute)
	return n
}

// stopInTurn runs a node on each store, and stops them one after another, with a pause in between.
// Only the last store receives the element "eve".
func stopInTurn(t *testing.T, w *clustertest.World, pause time.Duration, stores ...ddata.Store) {
	var nodes []*node
	for i, store := range stores {
		nodes = append(nodes, joinOn(t, w, fmt.Sprintf("old%d:1", i), store))
	}
	time.Sleep(2 * time.Minute)
	for i, n := range nodes {
		if i == len(nodes)-1 {
			_, err := use[words](t, n, "set").Update(t.Context(), ddata.Majority, adding("eve"))
			require.NoError(t, err)
		}
		w.Stop(n.Cluster)
		time.Sleep(pause)
	}
	w.Seeds = nil
}

func hasEve(t *testing.T, n *node, level ddata.Level) (bool, error) {
	set, err := use[words](t, n, "set").Get(t.Context(), level)
	return set.Has("eve"), err
}

func requireEve(t *testing.T, level ddata.Level, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		found, err := hasEve(t, n, level)
		require.NoError(t, err)
		require.True(t, found, "on %v at %v", n.Self(), level)
	}
}

func requireWaitForStores(t *testing.T, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		_, err := hasEve(t, n, ddata.Majority)
		require.ErrorIs(t, err, ddata.ErrNotEnough)
		require.ErrorContains(t, err, "of 3 are back")
	}
}

func TestAfterAFullStopReadsWaitForAllStores(t *testing.T) {
	for name, pause := range map[string]time.Duration{"a quick stop": time.Second, "a slow stop": 5 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
				stores := ownStores(3)
				stopInTurn(t, w, pause, stores...)
				b := joinOn(t, w, "b:1", stores[1])
				_, err := hasEve(t, b, ddata.All)
				require.ErrorIs(t, err, ddata.ErrNotEnough)
				a := joinOn(t, w, "a:1", stores[0])
				requireWaitForStores(t, a, b)
				c := joinOn(t, w, "c:1", stores[2])
				requireEve(t, ddata.Majority, a, b, c)
			})
		})
	}
}

func TestANodeWithAnEmptyStoreWaitsLikeItsPeers(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		stores := ownStores(3)
		stopInTurn(t, w, time.Second, stores...)
		requireWaitForStores(t, joinOn(t, w, "a:1", stores[0]), joinOn(t, w, "new:1", &ddata.Memory{}))
	})
}

func TestAnInterruptedRestartForgetsNoStore(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		stores := ownStores(3)
		stopInTurn(t, w, time.Second, stores...)
		for range 3 {
			a := joinOn(t, w, "a:1", stores[0])
			requireWaitForStores(t, a)
			time.Sleep(30 * time.Second)
			w.Stop(a.Cluster)
		}
	})
}

func TestOnlyReadsOfDurableKeysWaitForLostStoresAndOnlyForAMinute(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		stores := ownStores(3)
		stopInTurn(t, w, time.Second, stores...)
		a, began := joinOn(t, w, "a:1", stores[0]), time.Now()
		for range 2 { // the second time, nothing changes
			_, err := use[ddata.Flag](t, a, "set/flag").Update(t.Context(), ddata.Majority, ddata.Flag.On)
			require.NoError(t, err)
		}
		countTwice(t, a)
		_, err := use[words](t, a, "volatile").Get(t.Context(), ddata.Majority)
		require.NoError(t, err)
		_, err = hasEve(t, a, ddata.Local)
		require.NoError(t, err)
		require.NoError(t, a.Ready())
		require.Less(t, time.Since(began), time.Second)

		_, err = use[words](t, a, "set").Update(t.Context(), ddata.Majority, func(s words) words { return s.Remove("eve") })
		require.ErrorIs(t, err, ddata.ErrNotEnough)
		time.Sleep(time.Minute)
		_, err = hasEve(t, a, ddata.Majority)
		require.NoError(t, err)

		w.Stop(a.Cluster)
		_, err = hasEve(t, joinOn(t, w, "a:1", stores[0]), ddata.Majority)
		require.NoError(t, err, "the store has recorded the smaller cluster")
	})
}

func TestASharedStoreNeedsNoOtherNodes(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		store := &ddata.Memory{}
		stopInTurn(t, w, time.Second, store, store, store)
		requireEve(t, ddata.Majority, joinOn(t, w, "a:1", store))
	})
}

func TestANodeThatJoinsAnOldClusterWaitsForNoStore(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		stores := ownStores(3)
		a, b, c := joinOn(t, w, "a:1", stores[0]), joinOn(t, w, "b:1", stores[1]), joinOn(t, w, "c:1", stores[2])
		update(t, a, "set", adding("eve"))
		time.Sleep(2 * time.Minute)
		w.Stop(b.Cluster)
		w.Stop(c.Cluster)
		requireEve(t, ddata.Majority, joinOn(t, w, "b:1", stores[1]), a)
	})
}

// The records are those that commit b176ad44f has written for the first of three nodes with a store each.
func TestTheStoredFormatOfTheOwnerAndTheUsers(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		store := &ddata.Memory{}
		_, err := store.Save(t.Context(), "troupe.owners", []ddata.Replacement{
			{Record: ddata.Record{Key: "data", Revision: 1, Value: []byte(`{"cluster":"test"}`)}},
			{Record: ddata.Record{Key: "data/nodes/", Revision: 3, Value: []byte(`{"nodes":[7,8,18446744073709551615],"users":[7]}`)}},
			{Record: ddata.Record{Key: "local", Revision: 1, Value: []byte(`{"cluster":"test","zone":"eu"}`)}},
		})
		require.NoError(t, err)
		a := joinOn(t, w, "a:1", store)
		requireWaitForStores(t, a)
		require.JSONEq(t, fmt.Sprintf(`{"nodes":[7,8,18446744073709551615],"users":[7,%d]}`, a.Self().UID), string(stored(t, store, "troupe.owners")[1].Value))
		require.Empty(t, stored(t, store, "data"), "a node fails at an unknown record among the keys")

		_, err = ddata.Start(onlyNode(w, "blog", ""), durable(store))
		require.ErrorContains(t, err, `belong to the cluster "test"`)
		_, err = ddata.Start(onlyNode(w, "test", "us"), ddata.Config{Name: "local", OwnZone: true, Store: store})
		require.ErrorContains(t, err, `belong to the zone "eu"`)
	})
}

package sharding_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/sharding"
)

// startWithFailover starts a node with LeaseFailover and its default TTL.
func (w *world) startWithFailover(addr string, all lease.Store) (*node, *slowStore) {
	own := &slowStore{Store: all}
	n := w.start(addr, func(c *sharding.Config[command]) { c.Leases, c.LeaseFailover = own, true })
	w.AwaitUp(20 * time.Second)
	return n, own
}

// entityOn balances all shards over the nodes, and returns the id of an entity on the last node.
func (w *world) entityOn(nodes ...*node) string {
	all, last := ids(40), nodes[len(nodes)-1]
	for _, id := range all {
		nodes[0].mustRead(id)
	}
	w.Until("the shares are even", time.Minute, func() bool {
		return !slices.ContainsFunc(nodes, func(n *node) bool { return len(n.sh.Shards()) != 12/len(nodes) })
	})
	return all[slices.IndexFunc(all, func(id string) bool { return nodes[0].mustRead(id).Node == last.Self().Addr })]
}

func TestAnExpiredLeaseFreesTheShardsOfAMember(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		all := lease.NewMemory()
		a, _ := w.startWithFailover("a:1", all)
		b, _ := w.startWithFailover("b:1", all)
		c, store := w.startWithFailover("c:1", all)
		id := w.entityOn(a, b, c)
		store.away.Store(true)
		w.crash(c)
		w.pass(2500 * time.Millisecond)
		require.Len(t, a.sh.Shards(), 4, "the lease lasts")
		w.pass(time.Second)
		require.Len(t, slices.Concat(a.sh.Shards(), b.sh.Shards()), 12)
		require.NotEqual(t, "c:1", b.mustRead(id).Node)
		require.Len(t, a.State().Members(), 3)
	})
}

func TestTheTTLOfTheStoreOverridesThatOfFailover(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		all := lease.NewMemory()
		a := w.start("a:1", func(c *sharding.Config[command]) { c.Leases, c.LeaseFailover = lease.WithTTL(all, 6*time.Second), true })
		a.mustRead("e")
		found, err := all.Get(context.Background(), "test-counter-0")
		require.NoError(t, err)
		require.Equal(t, 6*time.Second, found.TTL)
	})
}

// Each node is replaced by one with the other setting, and then again.
func TestFailoverIsTurnedOnAndOffNodeByNode(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		all := lease.NewMemory()
		nodes := w.up("a:1", "b:1")
		for i, addr := range []string{"c:1", "d:1", "e:1", "f:1"} {
			w.Seeds = []string{nodes[0].Self().Addr}
			var next *node
			if i < 2 {
				next, _ = w.startWithFailover(addr, all)
			} else {
				next = w.start(addr, nil)
				w.AwaitUp(20 * time.Second)
			}
			w.entityOn(nodes[0], nodes[1], next)
			require.NoError(t, nodes[0].Leave(context.Background()))
			nodes = []*node{nodes[1], next}
			w.entityOn(nodes...)
		}
	})
}

func TestTheLoadOfFailoverOnTheStoreGrowsWithTheNodesAndNotFaster(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		all := lease.NewMemory()
		var stores []*slowStore
		for _, addr := range []string{"a:1", "b:1", "c:1", "d:1", "e:1", "f:1"} {
			_, store := w.startWithFailover(addr, all)
			stores = append(stores, store)
		}
		w.pass(5 * time.Second)
		for _, s := range stores {
			s.gets.Store(0)
		}
		w.pass(10 * time.Second)
		for i, readings := range []int{40, 10, 0, 0, 0, 0} {
			require.InDelta(t, readings*(len(stores)+1), stores[i].gets.Load(), float64(min(readings, len(stores)+1)))
		}

		last := stores[len(stores)-1]
		last.away.Store(true)
		w.pass(5*time.Second + time.Millisecond)
		last.gets.Store(0)
		last.away.Store(false)
		w.pass(5 * time.Second)
		require.EqualValues(t, 2, last.gets.Load(), "it returns to its own lease")
	})
}

func TestFailoverNeedsOneLeaseForEachNode(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		n, cfg := w.startWithout("a:1"), w.config("a:1")
		cfg.LeaseFailover = true
		_, err := sharding.Start(n.Cluster, cfg)
		require.ErrorContains(t, err, "set Leases, too")
		cfg.Leases, cfg.LeasePerShard = lease.NewMemory(), true
		_, err = sharding.Start(n.Cluster, cfg)
		require.ErrorContains(t, err, "LeasePerShard has none")
	})
}

package sharding_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/sharding"
)

// slowStore is a lease store with slow writes, which can be made unreachable for a node.
type slowStore struct {
	lease.Store
	away atomic.Bool
	gets atomic.Int64
}

func (s *slowStore) Get(ctx context.Context, name string) (lease.Record, error) {
	s.gets.Add(1)
	if s.away.Load() {
		return lease.Record{}, errors.New("no route to the store")
	}
	return s.Store.Get(ctx, name)
}

func (s *slowStore) Swap(ctx context.Context, name string, old, next lease.Record) error {
	if s.away.Load() {
		return errors.New("no route to the store")
	}
	select {
	case <-time.After(100 * time.Millisecond):
		return s.Store.Swap(ctx, name, old, next)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// leased returns one node's access to a lease store, and a configuration change that makes the node use
// it.
func leased(all lease.Store) (*slowStore, func(*sharding.Config[command])) {
	own := &slowStore{Store: all}
	return own, func(c *sharding.Config[command]) { c.Leases = lease.WithTTL(own, 5*time.Second) }
}

// No shard is hosted while a node that isn't a member holds a lease, because it could be a host of
// another cluster.
func TestNoShardStartsWhileANonMemberHoldsALease(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		all := lease.NewMemory()
		_, with := leased(all)
		a := w.start("a:1", with)
		stranger, err := lease.New(a.System(), all, lease.Settings{Name: "test-counter-0", Owner: "somebody else"})
		require.NoError(t, err)
		_, err = stranger.Acquire(context.Background(), nil)
		require.NoError(t, err)
		w.AwaitUp(20 * time.Second)
		for i := range 10 {
			a.sh.Ref("e").Tell(add{N: i})
		}
		time.Sleep(40 * time.Second)
		synctest.Wait()
		require.Zero(t, w.lives["e"])
		require.NoError(t, stranger.Release(context.Background()))
		require.Equal(t, 45, a.mustRead("e").Sum, "its messages have waited")
	})
}

func TestShardsMoveWithoutWaitingForLeases(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		all := lease.NewMemory()
		_, with := leased(all)
		a, b := w.start("a:1", with), w.start("b:1", with)
		w.AwaitUp(20 * time.Second)
		a.mustRead("e")
		begun := time.Now()
		require.NoError(t, a.sh.Drain(context.Background()))
		require.Equal(t, "b:1", b.mustRead("e").Node)
		a.sh.Resume()
		require.NoError(t, b.Leave(context.Background()))
		require.Equal(t, "a:1", a.mustRead("e").Node)
		require.Less(t, time.Since(begun), 4*time.Second)
		for _, name := range []string{"test-counter-0", "test-counter-1"} {
			found, err := all.Get(context.Background(), name)
			require.NoError(t, err)
			require.NotContains(t, found.Owner, "b:1", "it has given its lease back")
		}
	})
}

// The leases are read every few seconds. The hand-over comes at different points of that interval.
func TestANewCoordinatorReadsTheLeasesAtOnce(t *testing.T) {
	for offset := time.Duration(0); offset < 4*time.Second; offset += 700 * time.Millisecond {
		inBubble(t, func(t *testing.T, w *world) {
			all := lease.NewMemory()
			with := func(c *sharding.Config[command]) { c.Leases = all }
			a := w.start("a:1", with)
			w.AwaitUp(20 * time.Second)
			b := w.start("b:1", with)
			w.AwaitUp(20 * time.Second)
			time.Sleep(10*time.Second + offset)
			require.NoError(t, a.Leave(context.Background()))
			begun := time.Now()
			b.mustRead("e")
			require.Less(t, time.Since(begun), 500*time.Millisecond, "offset %v", offset)
		})
	}
}

// A node that can't renew its lease stops its shards before they start elsewhere. When it has a
// lease again, it gets new ones.
func TestANodeWithoutALeaseHostsNothing(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		all := lease.NewMemory()
		_, with := leased(all)
		a := w.start("a:1", with)
		away, with := leased(all)
		b := w.start("b:1", with)
		w.AwaitUp(20 * time.Second)
		for _, some := range ids(40) { // in all shards
			a.mustRead(some)
		}
		w.Until("b hosts its share", time.Minute, func() bool { return len(b.sh.Shards()) == 6 })
		id := ""
		for _, some := range ids(40) {
			if a.mustRead(some).Node == "b:1" {
				id = some
			}
		}
		away.away.Store(true)
		w.Until("it has lost its lease", 6*time.Second, func() bool { return len(b.sh.Shards()) == 0 })
		require.Equal(t, "a:1", b.mustRead(id).Node)
		away.away.Store(false)
		w.Until("b hosts its share again", time.Minute, func() bool { return len(b.sh.Shards()) == 6 })
	})
}

// The coordinator stops when its node loses the lease, and restarts on the same node. Meanwhile a host
// has died, and can't report the epochs of its shards. The next epochs must still be newer.
func TestEpochsGrowWhenTheCoordinatorStartsAgain(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		all := lease.NewMemory()
		away, with := leased(all)
		a := w.start("a:1", with)
		_, with = leased(all)
		b := w.start("b:1", with)
		w.AwaitUp(20 * time.Second)
		a.mustRead("e")
		w.Until("b can take its shard", time.Minute, func() bool { return a.sh.Move(t.Context(), a.sh.ShardOf("e"), b.Self()) == nil })
		w.Until("b has it", time.Minute, func() bool { return a.mustRead("e").Node == "b:1" })
		before := a.mustRead("e").Epoch
		away.away.Store(true)
		w.crash(b)
		time.Sleep(6 * time.Second) // the lease of a runs out
		away.away.Store(false)
		w.Until("b is declared dead", time.Minute, func() bool { return len(a.State().Members()) == 1 })
		after := a.mustRead("e").Epoch
		require.True(t, before.Older(after), "%v, then %v", before, after)
	})
}

func TestAnAskThatWaitsForALeaseGetsTheCause(t *testing.T) {
	for name, perShard := range map[string]bool{"of the node": false, "of the shard": true} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, w *world) {
				store, with := leased(lease.NewMemory())
				store.away.Store(true)
				a := w.start("a:1", func(c *sharding.Config[command]) { with(c); c.LeasePerShard = perShard })
				w.AwaitUp(20 * time.Second)
				for range 3 { // a node without the store gives up its shards after a while
					_, err := actor.Ask(context.Background(), a.sh.Ref("e"), get{})
					require.ErrorContains(t, err, "no route to the store")
				}
				store.away.Store(false)
				a.mustRead("e")
			})
		})
	}
}

// lockable is a store that can refuse writes and still answer reads.
type lockable struct {
	lease.Store
	locked atomic.Bool
}

func (s *lockable) Swap(ctx context.Context, name string, old, next lease.Record) error {
	if s.locked.Load() {
		return errors.New("the transaction is read-only")
	}
	return s.Store.Swap(ctx, name, old, next)
}

func TestShardsAndTheCoordinatorAvoidAHostThatCantWriteLeases(t *testing.T) {
	for name, perShard := range map[string]bool{"of the node": false, "of the shard": true} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, w *world) {
				all := lease.NewMemory()
				start := func(addr string) (*node, *lockable) {
					own := &lockable{Store: all}
					n := w.start(addr, func(c *sharding.Config[command]) {
						c.Leases, c.LeasePerShard = lease.WithTTL(own, 5*time.Second), perShard
					})
					w.AwaitUp(20 * time.Second)
					return n, own
				}
				a, ofA := start("a:1")
				b, ofB := start("b:1")
				epochs := map[string]actor.Epoch{}
				allOn := func(host, other *node) {
					w.pass(40 * time.Second)
					for _, id := range ids(24) {
						got := other.mustRead(id)
						require.Equal(t, host.Self().Addr, got.Node)
						require.True(t, epochs[id].Older(got.Epoch), "%v, then %v", epochs[id], got.Epoch)
						epochs[id] = got.Epoch
					}
					require.NoError(t, host.Ready())
					require.ErrorContains(t, other.Ready(), "read-only")
				}
				for _, id := range ids(24) {
					a.mustRead(id)
				}
				ofA.locked.Store(true)
				allOn(b, a)
				ofA.locked.Store(false)
				ofB.locked.Store(true)
				allOn(a, b)
				ofA.locked.Store(true)
				ofB.locked.Store(false)
				allOn(b, a)
				late, _ := start("c:1")
				late.mustRead("e")
			})
		})
	}
}

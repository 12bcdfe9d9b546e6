package sharding_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/sharding"
)

// cache is an entity that keeps its sum only in memory, and passes it on.
type cache struct {
	id, node string
	sum      int
}

func (c *cache) WarmState() handoff.State { return handoff.Of(&c.sum) }

func (c *cache) Receive(ctx *actor.Context, msg command) {
	switch m := msg.(type) {
	case add:
		actor.Go(ctx, func(context.Context) (int, error) { time.Sleep(100 * time.Millisecond); return m.N, nil }, func(n int, _ error) { c.sum += n })
	case get:
		actor.Reply(ctx, m, reading{ID: c.id, Node: c.node, Sum: c.sum})
	case blow:
		panic("told to")
	case goAway:
		sharding.Passivate(ctx)
	}
}

// coldCache is a cache of a release that has no WarmState.
type coldCache struct{ cache *cache }

func (c coldCache) Receive(ctx *actor.Context, msg command) { c.cache.Receive(ctx, msg) }

func (w *world) startCaches(addr string, changes ...func(*sharding.Config[command])) *node {
	n := w.start(addr, func(c *sharding.Config[command]) {
		c.New = func(e *sharding.Entity) actor.Receiver[command] { return &cache{id: e.ID(), node: addr} }
		for _, change := range changes {
			change(c)
		}
	})
	w.Until("it is up", 20*time.Second, n.Up().IsOpen)
	return n
}

func TestEntitiesKeepTheirStateThroughGracefulMoves(t *testing.T) {
	_, perShard := leasedEach(lease.NewMemory())
	for title, change := range map[string]func(*sharding.Config[command]){"no leases": func(*sharding.Config[command]) {}, "a lease for each shard": perShard} {
		t.Run(title, func(t *testing.T) {
			inBubble(t, func(t *testing.T, w *world) {
				a := w.startCaches("a:1", change)
				for i, id := range ids(40) {
					a.mustRead(id)
					a.sh.Ref(id).Tell(add{N: i})
				}
				b, c := w.startCaches("b:1", change), w.startCaches("c:1", change)
				w.Until("they are rebalanced", time.Minute, func() bool { return len(a.sh.Shards()) == 4 })
				require.NoError(t, b.sh.Drain(t.Context())) // its entities move again before they have started
				time.Sleep(time.Second)
				synctest.Wait()
				for _, id := range ids(40) {
					a.sh.Ref(id).Tell(add{N: 100}) // still in progress when the node leaves
				}
				require.NoError(t, a.Leave(t.Context()))
				for i, id := range ids(40) {
					require.Equal(t, reading{ID: id, Node: "c:1", Sum: 100 + i}, c.mustRead(id))
				}
			})
		})
	}
}

func TestAnEntityStartsColdRatherThanStale(t *testing.T) {
	for title, event := range map[string]func(w *world, a, b *node){
		"after a failure":   func(_ *world, a, _ *node) { a.sh.Ref("e").Tell(blow{}) },
		"after passivation": func(_ *world, a, _ *node) { a.sh.Ref("e").Tell(goAway{}) },
		"after a crash":     func(w *world, _, b *node) { w.crash(b); time.Sleep(20 * time.Second) },
		"after a host whose entity passes no state": func(w *world, a, b *node) {
			cold := w.startCaches("c:1", func(c *sharding.Config[command]) {
				c.New = func(e *sharding.Entity) actor.Receiver[command] { return coldCache{&cache{id: e.ID(), node: "c:1"}} }
			})
			time.Sleep(5 * time.Second)
			require.NoError(w.t, b.Leave(w.t.Context()))
			require.Equal(w.t, reading{ID: "e", Node: "c:1"}, a.mustRead("e"))
			a.sh.Resume()
			require.NoError(w.t, cold.Leave(w.t.Context()))
		},
	} {
		t.Run(title, func(t *testing.T) {
			inBubble(t, func(t *testing.T, w *world) {
				a := w.startCaches("a:1")
				a.sh.Ref("e").Tell(add{N: 1})
				b := w.startCaches("b:1")
				time.Sleep(5 * time.Second)
				require.NoError(t, a.sh.Drain(t.Context()))
				require.Equal(t, reading{ID: "e", Node: "b:1", Sum: 1}, a.mustRead("e"))
				event(w, a, b)
				time.Sleep(time.Second)
				synctest.Wait()
				a.sh.Resume()
				require.Zero(t, a.mustRead("e").Sum)
			})
		})
	}
}

// stoppingCache is a cache that calls a function when it stops.
type stoppingCache struct {
	*cache
	stopped func()
}

func (c stoppingCache) PostStop(*actor.Context) { c.stopped() }

func TestAShardThatGivesUpTheStatesKeepsNoRequestOpen(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a := w.startCaches("a:1")
		b := w.startCaches("b:1", func(c *sharding.Config[command]) {
			c.New = func(e *sharding.Entity) actor.Receiver[command] {
				return stoppingCache{&cache{id: e.ID(), node: "b:1"}, func() { w.Net.Stall("b:1", "c:1") }}
			}
		})
		require.NoError(t, a.sh.Drain(t.Context()))
		a.sh.Ref("e").Tell(add{N: 1})
		require.Equal(t, "b:1", a.mustRead("e").Node)
		c := w.startCaches("c:1")
		require.NoError(t, b.sh.Drain(t.Context()))
		require.Equal(t, reading{ID: "e", Node: "c:1"}, a.mustRead("e"))
		synctest.Wait()
		require.Zero(t, access.System(c.System()).Stats.TempNames())
		w.Net.Heal("b:1", "c:1")
	})
}

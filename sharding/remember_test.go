package sharding_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
)

// living returns how many entities run in the whole cluster.
func (w *world) living() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.alive)
}

// remembering makes nodes remember their entities in a journal.
func remembering(journal persistence.Journal) func(*sharding.Config[command]) {
	return func(c *sharding.Config[command]) { c.PassivateAfter, c.Remember = 0, remember.New(journal) }
}

// Entities start again without a message after a crash of their node, or of all
// nodes. Passivated ones don't.
func TestRememberedEntitiesComeBack(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		journal := persistence.NewMemory()
		var nodes []*node
		for _, addr := range []string{"a:1", "b:1", "c:1"} {
			nodes = append(nodes, w.start(addr, remembering(journal)))
		}
		w.AwaitUp(20 * time.Second)
		for _, id := range ids(60) {
			nodes[0].mustRead(id)
		}
		nodes[0].sh.Ref("e7").Tell(goAway{})
		time.Sleep(time.Second)
		require.Equal(t, 59, w.living())
		time.Sleep(5 * time.Minute)
		require.Equal(t, 59, w.living(), "none is stopped for being idle")

		w.crash(nodes[1])
		require.Less(t, w.living(), 59)
		w.Until("those of b are back", 30*time.Second, func() bool { return w.living() == 59 })

		var ended sync.WaitGroup
		for _, n := range []*node{nodes[0], nodes[2]} {
			ended.Go(func() { _ = n.System().Stop(context.Background()) })
		}
		ended.Wait()
		require.Zero(t, w.living())
		w.Seeds = []string{"d:1"}
		w.start("d:1", remembering(journal))
		w.AwaitUp(20 * time.Second)
		w.Until("all are back", 10*time.Second, func() bool { return w.living() == 59 })
		w.mu.Lock()
		defer w.mu.Unlock()
		require.Empty(t, w.alive["e7"])
	})
}

// When ShardOf has changed, an entity starts in its new shard, once.
func TestRememberedEntitiesFollowTheirShard(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		journal := persistence.NewMemory()
		placed := func(plus int) func(*sharding.Config[command]) {
			return func(c *sharding.Config[command]) {
				remembering(journal)(c)
				c.ShardOf = func(id string) int { return (len(id) + int(id[len(id)-1]) + plus) % 12 }
			}
		}
		a := w.start("a:1", placed(0))
		w.AwaitUp(20 * time.Second)
		for _, id := range ids(60) {
			a.mustRead(id)
		}
		for _, plus := range []int{1, 1, 5} {
			require.NoError(t, a.System().Stop(context.Background()))
			a = w.start("a:1", placed(plus))
			b := w.start("b:1", placed(plus))
			w.AwaitUp(20 * time.Second)
			w.Until("all are back", 20*time.Second, func() bool { return w.living() == 60 })
			time.Sleep(5 * time.Second)
			require.Equal(t, 60, a.sh.Stats().Entities+b.sh.Stats().Entities)
			for _, id := range ids(60) {
				require.Contains(t, append(a.sh.EntityIDs(a.sh.ShardOf(id)), b.sh.EntityIDs(a.sh.ShardOf(id))...), id)
			}
			require.NoError(t, b.System().Stop(context.Background()))
		}
	})
}

func TestARememberedEntityThatStopsIsStartedAgain(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a := w.start("a:1", remembering(persistence.NewMemory()))
		w.AwaitUp(20 * time.Second)
		a.mustRead("e")
		a.sh.Ref("e").Tell(blow{})
		time.Sleep(time.Second)
		synctest.Wait()
		require.Equal(t, 1, w.living())
		require.Equal(t, 2, w.lives["e"])
	})
}

// ailing is a store that fails while the flag is set, after a second.
type ailing struct {
	sharding.EntityStore
	is atomic.Bool
}

func (s *ailing) Update(ctx context.Context, shard sharding.ShardID, epoch actor.Epoch, started, stopped []string) error {
	if s.is.Load() {
		time.Sleep(time.Second)
		return errors.New("the disk is full")
	}
	return s.EntityStore.Update(ctx, shard, epoch, started, stopped)
}

func TestEntitiesWaitForTheStore(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		store := &ailing{EntityStore: remember.New(persistence.NewMemory())}
		a := w.start("a:1", func(c *sharding.Config[command]) { c.PassivateAfter, c.Remember = 0, store })
		w.AwaitUp(20 * time.Second)
		a.mustRead("old")
		store.is.Store(true)
		for i := range 10 {
			a.sh.Ref("new").Tell(add{N: i})
		}
		time.Sleep(10 * time.Second)
		synctest.Wait()
		require.Equal(t, 1, w.living())
		a.mustRead("old")
		store.is.Store(false)
		require.Equal(t, 45, a.mustRead("new").Sum)
	})
}

// A message arrives while the store fails to forget its entity. The entity has to be remembered
// again before it starts, and that change must not get lost with the failed one.
func TestAnEntityStartsThoughTheStoreFailsToForgetIt(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		store := &ailing{EntityStore: remember.New(persistence.NewMemory())}
		a := w.start("a:1", func(c *sharding.Config[command]) { c.PassivateAfter, c.Remember = 0, store })
		w.AwaitUp(20 * time.Second)
		a.mustRead("e")
		store.is.Store(true)
		a.sh.Ref("e").Tell(goAway{})
		time.Sleep(500 * time.Millisecond)
		require.Zero(t, w.living())
		a.sh.Ref("e").Tell(add{N: 3})
		time.Sleep(time.Second)
		store.is.Store(false)
		require.Equal(t, 3, a.mustRead("e").Sum)
	})
}

// An operator finds out what a store has lost, and puts it back.
func TestAStoreIsVerifiedAndRebuilt(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		journal := persistence.NewMemory()
		n := w.start("a:1", remembering(journal))
		w.AwaitUp(20 * time.Second)
		for _, id := range ids(60) {
			n.mustRead(id)
		}
		found, err := n.sh.VerifyRemembered(t.Context(), false)
		require.NoError(t, err)
		require.Equal(t, sharding.Remembered{Entities: 60}, found)

		for _, s := range n.sh.Shards() {
			if s.Shard == n.sh.ShardOf("e7") {
				require.NoError(t, remember.New(journal).Update(t.Context(), sharding.ShardID{Sharding: n.sh.Name(), Shard: s.Shard}, s.Epoch, []string{"ghost"}, []string{"e7"}))
			}
		}
		lost := sharding.Remembered{Entities: 60, Missing: []string{"e7"}, Surplus: []string{"ghost"}}
		for _, rebuild := range []bool{false, true} {
			found, err = n.sh.VerifyRemembered(t.Context(), rebuild)
			require.NoError(t, err)
			require.Equal(t, lost, found)
		}
		found, err = n.sh.VerifyRemembered(t.Context(), false)
		require.NoError(t, err)
		require.Equal(t, sharding.Remembered{Entities: 60}, found)
		n.mustRead("new")
	})
}

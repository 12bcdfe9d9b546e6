package sharding_test

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding"
)

// withoutRebalance leaves shards where they are.
type withoutRebalance struct{ sharding.LeastShards }

func (withoutRebalance) Rebalance([]int, []sharding.Host) []int { return nil }

func oneShard(c *sharding.Config[command]) { c.Shards, c.Placement = 1, withoutRebalance{} }

// move moves shard 0 to a node.
func (n *node) move(to *node) {
	n.w.Until("the operator moves the shard", 20*time.Second, func() bool { return n.sh.Move(context.Background(), 0, to.Self()) == nil })
}

func TestAJobThatIsToldDuringALeaveRunsOnTheNextHost(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		var j jobs
		config := j.config(oneShard)
		a, busy, _ := w.busyHost(config, 0)
		b := w.start("b:1", config)
		w.AwaitUp(20 * time.Second)
		w.pass(time.Second)
		a.sh.Ref(busy[0]).Tell(add{N: -7})
		var left sync.WaitGroup
		left.Go(func() { w.Stop(a.Cluster) })
		for range 2 { // before and after the entity begins to answer
			w.pass(2 * time.Second)
			b.sh.Ref(busy[0]).Tell(add{N: -20})
		}
		left.Wait()
		w.pass(30 * time.Second)
		require.EqualValues(t, 3, j.finished.Load())
	})
}

func TestAJobOfManyStepsFailsNoReadOnlyAskDuringALeave(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		var step func(ctx *actor.Context)
		step = func(ctx *actor.Context) { work(ctx, 700*time.Millisecond, func() { step(ctx) }) }
		config := script(func(s *scripted) {
			s.receive = func(ctx *actor.Context, msg command, next func()) {
				if m, _ := msg.(add); m.N < 0 {
					step(ctx)
					return
				}
				next()
			}
		})
		a, busy, _ := w.busyHost(config, 1)
		b := w.start("b:1", config)
		w.AwaitUp(20 * time.Second)
		var left sync.WaitGroup
		left.Go(func() { w.Stop(a.Cluster) })
		for began := time.Now(); time.Since(began) < 20*time.Second; w.pass(300 * time.Millisecond) {
			_, err := actor.Ask(t.Context(), b.sh.Ref(busy[0]), get{Declared: true})
			require.NoError(t, err)
		}
		left.Wait()
		require.Equal(t, 1, b.requirePrompt(busy[:1], time.Second, "b:1"))
	})
}

func TestALeaveWithoutANextHostEndsWithTheWork(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		var j jobs
		a, busy, _ := w.busyHost(j.config(oneShard), 0)
		w.start("b:1", j.config(oneShard, func(c *sharding.Config[command]) { c.ProxyOnly = true }))
		w.AwaitUp(20 * time.Second)
		w.pass(time.Second)
		a.sh.Ref(busy[0]).Tell(add{N: -2})
		began := time.Now()
		w.Stop(a.Cluster)
		require.EqualValues(t, 1, j.finished.Load())
		require.Less(t, time.Since(began), 8*time.Second)
	})
}

func TestALingeringEntityLosesNoMessageAtAMailboxThatBlocksSenders(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		var j jobs
		config := j.config(oneShard, func(c *sharding.Config[command]) {
			c.Options = []actor.SpawnOption{actor.Mailbox{Max: 2, Overflow: actor.BlockSender, Wait: time.Second}}
		})
		a, busy, _ := w.busyHost(config, 30)
		b := w.start("b:1", config)
		w.AwaitUp(20 * time.Second)
		check := w.numbering(a, busy)
		a.move(b)
		w.pass(3 * time.Second)
		require.Equal(t, 1, a.requirePrompt(busy, 300*time.Millisecond, "a:1"))
		check()
	})
}

func TestLingeringEntitiesDoNotUseUpEntitiesMax(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		var j jobs
		config := j.config(func(c *sharding.Config[command]) { c.Shards, c.Placement, c.EntitiesMax = 2, withoutRebalance{}, 1 })
		a := w.start("a:1", config)
		w.AwaitUp(20 * time.Second)
		first, _ := byShard(a.sh, 2)
		a.mustRead(first[1])
		a.sh.Ref(first[0]).Tell(add{N: -3600})
		b := w.start("b:1", config)
		a.move(b)
		w.pass(time.Second)
		require.Equal(t, 1, a.requirePrompt(first[1:], 10*time.Second, "a:1"))
	})
}

func TestAShardThatHandsOffWholeServesLingeringEntities(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		var j jobs
		var answered atomic.Bool
		start := func(addr string) (n *node, whole *sharding.Sharding[command]) {
			n = w.start(addr, script(func(s *scripted) {
				s.receive = func(ctx *actor.Context, _ command, _ func()) {
					actor.Go(ctx, func(c context.Context) (reading, error) {
						w.pass(time.Second)
						return actor.Ask(c, whole.Ref("callee"), get{})
					}, func(_ reading, err error) { answered.Store(err == nil) })
				}
			}, oneShard))
			cfg := w.config(addr)
			j.config(oneShard, func(c *sharding.Config[command]) { c.Name, c.WholeShards = "whole", true })(&cfg)
			whole, err := sharding.Start(n.Cluster, cfg)
			require.NoError(t, err)
			return n, whole
		}
		a, whole := start("a:1")
		w.AwaitUp(20 * time.Second)
		whole.Ref("callee").Tell(add{N: -3600})
		a.sh.Ref("caller").Tell(add{})
		w.Until("the first ask is answered", 10*time.Second, answered.Load)
		start("b:1")
		w.AwaitUp(20 * time.Second)
		w.pass(time.Second)
		answered.Store(false)
		a.sh.Ref("caller").Tell(add{})
		var left sync.WaitGroup
		defer left.Wait()
		left.Go(func() { require.NoError(t, a.sh.Drain(context.Background())) })
		left.Go(func() { require.NoError(t, whole.Drain(context.Background())) })
		w.pass(2 * time.Second)
		require.True(t, answered.Load())
	})
}

func TestEntitiesStartPromptlyBesideLingeringEntitiesWithPermits(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		var j jobs
		config := j.config(func(c *sharding.Config[command]) { c.Shards, c.Placement, c.EntitiesMax = 2, withoutRebalance{}, 4 })
		a := w.start("a:1", config)
		w.AwaitUp(20 * time.Second)
		first, _ := byShard(a.sh, 2)
		a.mustRead(first[1])
		a.sh.Ref(first[0]).Tell(add{N: -30})
		a.move(w.start("b:1", config))
		w.pass(time.Second)
		staying := slices.DeleteFunc(ids(40), func(id string) bool { return a.sh.ShardOf(id) == 0 })
		require.Equal(t, len(staying), a.requirePrompt(staying, 50*time.Millisecond, "a:1"))
		w.Until("the job has ended", time.Minute, func() bool { return j.finished.Load() == 1 })
	})
}

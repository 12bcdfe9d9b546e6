package sharding_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding"
)

// A hand-off stops the idle entity "e" at once, and has to start it again when a busy entity of the
// same shard asks it. An earlier failed start, from which "e" has recovered, must not prevent that.
func TestAnEntityThatOnceFailedToStartAnswersDuringAHandOff(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		var a *node
		var failed, answered atomic.Bool
		config := script(func(s *scripted) {
			s.start = func(*actor.Context) error {
				if !failed.Swap(true) {
					return errors.New("the database is unavailable")
				}
				return nil
			}
			if s.e.ID() == "asker" {
				s.receive = func(ctx *actor.Context, _ command, _ func()) {
					work(ctx, time.Second, func() {
						actor.AskThen(ctx, a.sh.Ref("e"), get{}, func(_ reading, err error) { answered.Store(err == nil) })
					})
				}
			}
		}, oneShard, func(c *sharding.Config[command]) { c.WholeShards = true })
		a = w.start("a:1", config)
		w.AwaitUp(20 * time.Second)
		a.sh.Ref("e").Tell(add{N: 1})
		w.Until("the second start succeeds", 10*time.Second, func() bool { return len(w.received("e")) == 1 })
		b := w.start("b:1", config)
		w.AwaitUp(20 * time.Second)
		w.pass(time.Second)

		a.sh.Ref("asker").Tell(add{})
		w.Stop(a.Cluster)
		require.True(t, answered.Load(), "the ask is answered before the node leaves")
		require.Equal(t, "b:1", b.mustRead("e").Node)
	})
}

// The entity "busy" in another shard holds the node's only permit, so "e" can't start before its
// shard has moved. Its buffered messages must still arrive before those that are sent later.
func TestMessagesThatWaitForEntitiesMaxStayInOrderDuringAMove(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		config := script(func(s *scripted) {
			if s.e.ID() == "busy" {
				s.receive = func(ctx *actor.Context, _ command, _ func()) { work(ctx, time.Minute, func() {}) }
			}
		}, oneShard, func(c *sharding.Config[command]) {
			c.Shards, c.EntitiesMax = 2, 1
			c.ShardOf = func(id string) int { return map[string]int{"busy": 1}[id] }
		})
		a := w.start("a:1", config)
		w.AwaitUp(20 * time.Second)
		a.mustRead("first")
		a.sh.Ref("busy").Tell(add{})
		w.pass(time.Second)
		b := w.start("b:1", config)
		w.AwaitUp(20 * time.Second)
		w.pass(time.Second)

		b.sh.Ref("e").Tell(add{N: 1})
		w.pass(100 * time.Millisecond)
		require.Empty(t, w.received("e"), "the entity waits for a permit")
		// The second message is sent at the earliest moment at which the new host can accept it.
		sender, err := b.System().Spawn("sender", func() actor.Actor {
			return actor.Func(func(*actor.Context) { b.sh.Ref("e").Tell(add{N: 2}) })
		})
		require.NoError(t, err)
		require.NoError(t, actor.Subscribe[sharding.ShardStarted](b.System(), sender))
		a.move(b)
		w.Until("both messages arrive", 10*time.Second, func() bool { return len(w.received("e")) == 2 })
		require.Equal(t, []int{1, 2}, w.received("e"))
	})
}

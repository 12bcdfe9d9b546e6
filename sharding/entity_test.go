package sharding_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding"
)

func TestIdleEntitiesArePassivated(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		n := w.start("a:1", func(c *sharding.Config[command]) { c.PassivateAfter = time.Minute })
		w.AwaitUp(20 * time.Second)
		n.mustRead("idle")
		for range 20 {
			n.mustRead("busy")
			time.Sleep(10 * time.Second)
		}
		require.Equal(t, 1, n.mustRead("busy").Life)
		require.Equal(t, 2, n.mustRead("idle").Life)
		time.Sleep(95 * time.Second)
		synctest.Wait()
		for _, s := range n.sh.Shards() {
			require.Zero(t, s.Entities)
			require.Empty(t, n.sh.EntityIDs(s.Shard))
		}
	})
}

// The next incarnation handles the messages that arrive while an entity stops, in order.
// None is lost.
func TestPassivationLosesNoMessage(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		nodes := w.up("a:1", "b:1")
		w.slow = 30 * time.Millisecond
		var want []int
		for i := range 100 {
			if i%10 == 5 {
				nodes[i%20/10].sh.Ref("e").Tell(goAway{}) // from either node
			}
			nodes[0].sh.Ref("e").Tell(add{N: i})
			want = append(want, i)
			time.Sleep(7 * time.Millisecond)
		}
		r := nodes[0].mustRead("e")
		require.Greater(t, r.Life, 5)
		w.mu.Lock()
		defer w.mu.Unlock()
		require.Equal(t, want, w.got["e"])
	})
}

func TestAFailedEntityRestsAndStartsAnew(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		n := w.start("a:1", nil)
		w.AwaitUp(20 * time.Second)
		ref := n.sh.Ref("e")
		ref.Tell(add{N: 1})
		require.Equal(t, 1, n.mustRead("e").Sum)
		waits := []time.Duration{}
		for range 3 {
			ref.Tell(blow{})
			time.Sleep(time.Millisecond)
			synctest.Wait()
			begun := time.Now()
			require.Equal(t, 0, n.mustRead("e").Sum, "a new incarnation")
			waits = append(waits, time.Since(begun).Round(10*time.Millisecond))
		}
		require.Equal(t, []time.Duration{200 * time.Millisecond, 400 * time.Millisecond, 800 * time.Millisecond}, waits)
		time.Sleep(time.Minute)
		ref.Tell(blow{})
		time.Sleep(time.Millisecond)
		begun := time.Now()
		require.Equal(t, 5, n.mustRead("e").Life)
		require.Equal(t, 200*time.Millisecond, time.Since(begun).Round(10*time.Millisecond), "earlier failures no longer count")
		ref.Tell(blow{})
		time.Sleep(time.Minute)
		synctest.Wait()
		for _, s := range n.sh.Shards() {
			require.Zero(t, s.Entities, "a failed entity without messages is forgotten")
		}
	})
}

func TestBuffersAreBounded(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		n := w.start("web:1", func(c *sharding.Config[command]) { c.ProxyOnly, c.BufferMax = true, 10 })
		refused := 0
		for i := range 25 {
			if err := n.sh.Ref(fmt.Sprint(i % 3)).TryTell(add{N: i}); err != nil {
				require.ErrorIs(t, err, actor.ErrMailboxFull)
				refused++
			}
		}
		require.Equal(t, 17, refused, "three shards wait, and each leaves as much room as it has")
		require.Equal(t, 8, n.sh.Waiting())
		require.EqualValues(t, 17, n.System().Dropped(actor.DropBufferFull))
		require.NoError(t, n.System().Stop(context.Background()))
		require.GreaterOrEqual(t, n.System().Dropped(actor.DropStopped), uint64(8), "messages that have waited are counted as well")
		require.Zero(t, n.sh.Waiting())
	})
}

func TestEmptyAndOverlongIDsAreRefused(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		n := w.start("a:1", nil)
		w.AwaitUp(20 * time.Second)
		require.Error(t, n.sh.Ref("").TryTell(add{}))
		require.Error(t, n.sh.Ref(strings.Repeat("x", 171)).TryTell(add{}))
		longest := strings.Repeat("ü", 85)
		n.sh.Ref(longest).Tell(add{N: 3})
		require.Equal(t, 3, n.mustRead(longest).Sum)
		require.Contains(t, n.sh.EntityIDs(n.sh.ShardOf(longest)), longest)
		require.Nil(t, n.sh.EntityIDs(-1))
		require.Nil(t, n.sh.EntityIDs(12))
	})
}

// MB-10, SB-5: the minority stops its entities by itself.
func TestADownedNodeStopsItsEntities(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		nodes := w.up("a:1", "b:1", "c:1", "d:1", "e:1")
		for _, id := range ids(60) {
			nodes[0].mustRead(id)
		}
		w.Cut(nodes[0].Cluster, nodes[1].Cluster)
		// PreStart detects an entity that runs on both sides.
		for _, id := range ids(60) {
			w.Until(id+" answers on the majority", 30*time.Second, func() bool {
				_, err := nodes[2].read(id)
				return err == nil
			})
		}
		for _, n := range nodes[:2] {
			require.True(t, n.Ended().IsOpen())
			require.Empty(t, n.sh.Shards())
			require.Error(t, n.sh.Ref("e1").TryTell(add{}))
		}
	})
}

func TestADismissedNodeHandsOver(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		nodes := w.up("a:1", "b:1", "c:1")
		for _, id := range ids(40) {
			nodes[2].sh.Ref(id).Tell(add{N: 1})
			nodes[2].mustRead(id)
		}
		nodes[2].RequestLeave("a:1")
		for i := range 100 {
			for _, id := range ids(40) {
				nodes[2].sh.Ref(id).Tell(add{N: i + 2})
			}
			time.Sleep(100 * time.Millisecond)
		}
		require.True(t, nodes[0].Ended().IsOpen())
		for _, id := range ids(40) {
			require.NotEqual(t, "a:1", nodes[2].mustRead(id).Node)
			w.mu.Lock()
			require.Len(t, w.got[id], 101, id)
			require.True(t, slices.IsSorted(w.got[id]))
			w.mu.Unlock()
		}
	})
}

func TestTwoTypesCoexistButAClashOfSettingsIsRefused(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		n := w.start("a:1", nil)
		w.AwaitUp(20 * time.Second)
		other, err := sharding.Start(n.Cluster, sharding.Config[command]{Name: "other", New: func(e *sharding.Entity) actor.Receiver[command] {
			return &counter{w: w, node: "other", e: e}
		}})
		require.NoError(t, err)
		require.Equal(t, "other", other.Name())
		r, err := actor.Ask(context.Background(), other.Ref("o1"), get{})
		require.NoError(t, err)
		require.Equal(t, "other", r.Node)
		require.Equal(t, "a:1", n.mustRead("e1").Node)
		again, err := sharding.Start(n.Cluster, w.config("a:1"))
		require.NoError(t, err)
		require.Equal(t, n.sh, again, "it is the same")
		cfg := w.config("a:1")
		cfg.Shards++
		_, err = sharding.Start(n.Cluster, cfg)
		require.ErrorContains(t, err, "other settings")
		_, err = sharding.Start(n.Cluster, sharding.Config[string]{Name: "other", ProxyOnly: true})
		require.ErrorContains(t, err, "messages of type")
	})
}

func TestOtherNumbersOfShardsAreRefused(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a := w.start("a:1", nil)
		b := w.start("b:1", func(c *sharding.Config[command]) { c.Shards = 13 }, "web")
		w.AwaitUp(20 * time.Second)
		a.mustRead("e")
		time.Sleep(10 * time.Second)
		_, ok := b.sh.Coordinator()
		require.False(t, ok)
		_, err := b.sh.State(context.Background())
		require.ErrorContains(t, err, "no coordinator")
	})
}

func TestConfigIsValidated(t *testing.T) {
	fine := sharding.Config[command]{Name: "n", New: func(*sharding.Entity) actor.Receiver[command] { return nil }}
	require.NoError(t, fine.Validate())
	for _, c := range []struct {
		want   string
		change func(*sharding.Config[command])
	}{
		{"Name", func(c *sharding.Config[command]) { c.Name = "" }},
		{"Name", func(c *sharding.Config[command]) { c.Name = "a/b" }},
		{"Shards -1", func(c *sharding.Config[command]) { c.Shards = -1 }},
		{"Shards 70000", func(c *sharding.Config[command]) { c.Shards = 70000 }},
		{"New", func(c *sharding.Config[command]) { c.New = nil }},
		{"BufferMax", func(c *sharding.Config[command]) { c.BufferMax = -1 }},
		{"HandOffTimeout", func(c *sharding.Config[command]) { c.HandOffTimeout = -1 }},
		{"LeasePerShard", func(c *sharding.Config[command]) { c.LeasePerShard = true }},
		{"Backoff.Min", func(c *sharding.Config[command]) { c.Backoff.Min = -1 }},
	} {
		cfg := fine
		c.change(&cfg)
		require.ErrorContains(t, cfg.Validate(), c.want)
	}
	_, err := sharding.Start(nil, sharding.Config[command]{})
	require.Error(t, err)
	require.False(t, errors.Is(err, actor.ErrNameTaken))
}

// unready is an entity that can't start.
type unready struct{ err error }

func (u unready) PreStart(*actor.Context) error       { return u.err }
func (unready) Receive(ctx *actor.Context, _ command) { ctx.Reply(reading{}) }

// An entity whose start fails stays down for longer each time. Meanwhile asks get the cause at
// once, from other nodes as well.
func TestAnAskReportsAtOnceWhyItsEntityCantStart(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		nodes := w.up("a:1", "b:1")
		errNoStore := errors.New("the store is gone")
		var others []*sharding.Sharding[command]
		for _, n := range nodes {
			sh, err := sharding.Start(n.Cluster, sharding.Config[command]{Name: "unready", New: func(*sharding.Entity) actor.Receiver[command] {
				return unready{errNoStore}
			}})
			require.NoError(t, err)
			others = append(others, sh)
		}
		for try := range 5 {
			for i, sh := range others {
				begun := time.Now()
				_, err := actor.Ask(context.Background(), sh.Ref("e"), get{})
				require.ErrorContains(t, err, "the store is gone", "node %d", i)
				if try > 0 {
					require.Less(t, time.Since(begun), 100*time.Millisecond)
				}
			}
			time.Sleep(time.Second)
		}
	})
}

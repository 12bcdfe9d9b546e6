package sharding_test

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding"
)

func TestNodesHostEqualNumbersOfShardsAcrossAllEntityTypes(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		types := map[*node][]*sharding.Sharding[command]{}
		grow := func(addrs ...string) {
			for _, addr := range addrs {
				n := w.startWithout(addr)
				for i := range 6 {
					cfg := w.config(addr)
					cfg.Name, cfg.Shards = fmt.Sprint("type", i), 2
					cfg.New = func(e *sharding.Entity) actor.Receiver[command] { return &cache{id: e.ID()} }
					sh, err := sharding.Start(n.Cluster, cfg)
					require.NoError(t, err)
					types[n] = append(types[n], sh)
					for _, id := range ids(10) {
						sh.Ref(id).Tell(add{})
					}
				}
			}
		}
		each := func(want int) bool {
			for _, all := range types {
				sum := 0
				for _, sh := range all {
					sum += len(sh.Shards())
				}
				if sum != want {
					return false
				}
			}
			return true
		}
		grow("a:1", "b:1", "c:1")
		w.Until("three nodes have equal sums", 30*time.Second, func() bool { return each(4) })
		grow("d:1", "e:1", "f:1")
		w.Until("six nodes have equal sums", 30*time.Second, func() bool { return each(2) })
	})
}

func TestAHostGetsShardsOnceItHasBeenReady(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		w.pair(nil)
		var ready atomic.Bool
		c := w.start("c:1", nil)
		c.ReadyWhen("payments", func() error {
			if !ready.Load() {
				return errors.New("the key is wrong")
			}
			return nil
		})
		w.pass(time.Minute)
		require.Empty(t, c.sh.Shards())
		ready.Store(true)
		w.Until("it has its share", 10*time.Second, func() bool { return len(c.sh.Shards()) == 4 })
		ready.Store(false)
		w.pass(time.Minute)
		require.Len(t, c.sh.Shards(), 4)
	})
}

func TestAHostWhoseReadinessNeedsShardsGetsThem(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		w.pair(nil)
		c := w.start("c:1", nil)
		c.ReadyWhen("warm", func() error {
			if len(c.sh.Shards()) == 0 {
				return errors.New("no shards yet")
			}
			return nil
		})
		w.Until("it is ready", 15*time.Second, func() bool { return c.Ready() == nil })
	})
}

func TestAReadinessCheckMayAskAnEntity(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		var nodes []*node
		for _, addr := range []string{"a:1", "b:1"} {
			n := w.start(addr, nil)
			n.ReadyWhen("entities", func() error {
				_, err := n.read(addr)
				return err
			})
			nodes = append(nodes, n)
		}
		w.Until("both host a shard", 8*time.Second, func() bool { return len(nodes[0].sh.Shards()) == 1 && len(nodes[1].sh.Shards()) == 1 })
	})
}

func TestHotShardsSeparateByLoad(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a, b := w.pair(script(func(s *scripted) {
			s.receive = func(_ *actor.Context, _ command, next func()) {
				w.pass(10 * time.Millisecond)
				next()
			}
		}, func(c *sharding.Config[command]) { c.Placement = sharding.LeastLoad{} }))
		first, _ := byShard(a.sh, 12)
		hot := slices.DeleteFunc(first, func(id string) bool { return a.sh.Locate(id).Node != a.Self() })[:4]
		check := w.numbering(b, hot)
		w.pass(45 * time.Second)
		require.Equal(t, 2, a.requirePrompt(hot, time.Second, "b:1"))
		check()
	})
}

package sharding_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/passivation"
)

// The least recently used entities stop, none of their messages is lost, and the shards
// of a node share the limit.
func TestEntitiesMaxPassivatesTheLeastRecentlyUsedAndLosesNoMessage(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		one := func(c *sharding.Config[command]) { c.Shards, c.EntitiesMax = 1, 10 }
		a := w.start("a:1", one)
		w.AwaitUp(20 * time.Second)
		for i := range 20 {
			a.mustRead(fmt.Sprint(i))
		}
		synctest.Wait()
		require.ElementsMatch(t, []string{"10", "11", "12", "13", "14", "15", "16", "17", "18", "19"}, a.sh.EntityIDs(0))
		for i := range 500 {
			a.sh.Ref(fmt.Sprint(i % 15)).Tell(add{N: i})
		}
		// An entity that is evicted while it waits for its start may have to wait until the region's
		// tick stops another one, so time must pass.
		w.Until("every message is delivered", 5*time.Second, func() bool { return a.sh.Stats().Waiting == 0 })
		require.LessOrEqual(t, a.sh.Stats().Entities, 10)
		w.mu.Lock()
		defer w.mu.Unlock()
		require.Equal(t, 10, w.mostAlive)
		for i := range 15 {
			got := w.got[fmt.Sprint(i)]
			require.Len(t, got, (500-i+14)/15)
			for j, n := range got {
				require.Equal(t, i+15*j, n)
			}
		}
	})
}

// An entity has to stop but is still busy. It gets messages meanwhile, and then other entities do.
// The entity starts again, handles its messages and stops.
func TestAnEntityEvictedAgainWhileItStopsHandlesItsMessagesAndThenStops(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		gate := make(chan struct{})
		a := w.start("a:1", func(c *sharding.Config[command]) {
			c.Shards, c.EntitiesMax = 1, 1
			start := c.New
			c.New = func(e *sharding.Entity) actor.Receiver[command] { return blocker{start(e).(*counter), gate} }
		})
		w.AwaitUp(20 * time.Second)
		tell := func(id string, msg command) {
			a.sh.Ref(id).Tell(msg)
			synctest.Wait()
		}
		tell("busy", blow{})
		tell("other", add{N: 1})
		tell("busy", add{N: 2})
		tell("other", add{N: 3})
		close(gate)
		synctest.Wait()
		require.Equal(t, []string{"other"}, a.sh.EntityIDs(0))
		w.mu.Lock()
		defer w.mu.Unlock()
		require.Equal(t, map[string][]int{"busy": {2}, "other": {1, 3}}, w.got)
	})
}

func TestTheShardsOfANodeShareItsLimit(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		limited := func(c *sharding.Config[command]) {
			c.EntitiesMax, c.Passivation = 36, passivation.TinyLFU{}
		}
		a := w.start("a:1", limited)
		w.AwaitUp(20 * time.Second)
		for range 3 {
			for _, id := range ids(200) {
				a.mustRead(id)
			}
		}
		synctest.Wait()
		require.Equal(t, 36, a.sh.Stats().Entities)
		b := w.start("b:1", limited)
		w.AwaitUp(20 * time.Second)
		w.Until("b has half of the shards", 20*time.Second, func() bool { return len(b.sh.Shards()) == 6 })
		for _, id := range ids(200) {
			a.mustRead(id)
		}
		synctest.Wait()
		require.Equal(t, 36, a.sh.Stats().Entities)
		require.Equal(t, 36, b.sh.Stats().Entities)
	})
}

// One user function chooses the shard of an entity, and another extracts the id from a message.
func TestUserFunctionsChooseTheShardAndTheID(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a := w.start("a:1", func(c *sharding.Config[command]) {
			c.ShardOf = func(id string) int {
				var shard int
				if _, err := fmt.Sscanf(id, "region%d/", &shard); err != nil {
					panic(err)
				}
				return shard
			}
		})
		w.AwaitUp(20 * time.Second)
		require.Equal(t, 7, a.sh.ShardOf("region7/x"))
		a.mustRead("region7/x")
		a.mustRead("region7/y")
		require.Equal(t, []string{"region7/x", "region7/y"}, a.sh.EntityIDs(7))
		require.ErrorContains(t, a.sh.Ref("region12/x").TryTell(add{}), `is 12: want 0 to 11`)
		require.ErrorContains(t, a.sh.Ref("elsewhere").TryTell(add{}), "panics")
		require.Equal(t, -1, a.sh.ShardOf("elsewhere"))
		require.Contains(t, a.sh.Locate("elsewhere").Why, "panics")

		byID := a.sh.ByID(func(m command) string {
			if m, ok := m.(add); ok {
				return fmt.Sprintf("region%d/x", m.N)
			}
			return ""
		})
		byID.Tell(add{N: 3})
		synctest.Wait()
		require.Equal(t, 3, a.mustRead("region3/x").Sum)
		require.ErrorContains(t, byID.TryTell(get{}), "want 1 to 170")
		_, err := actor.Ask(context.Background(), byID, get{})
		require.ErrorIs(t, err, actor.ErrDeadLetter)
	})
}

func TestEntityIDsMayContainSlashesControlCharactersAndInvalidUTF8(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		nodes := w.up("a:1", "b:1")
		for _, id := range []string{" ", "/", "..", ".", "%2E", "a\x00b", "\xff\xfe", "日本語", "a\nb", "*", strings.Repeat("/", 170)} {
			for _, n := range nodes {
				n.sh.Ref(id).Tell(add{N: 1})
				n.mustRead(id)
			}
			require.Equal(t, 2, nodes[0].mustRead(id).Sum, "%q", id)
		}
	})
}

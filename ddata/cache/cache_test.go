package cache_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/ddata/cache"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

type page struct {
	Title string
	Words []string
}

// node is a node with a cache.
type node struct {
	*cache.Cache[page]
	sys *actor.System
}

// start starts nodes.
func start(t *testing.T, w *clustertest.World, cfg cache.Config, addrs ...string) (all []node) {
	t.Helper()
	for _, a := range addrs {
		n := w.Open(a)
		require.NoError(t, codec.Register[page](n.System().Registry(), "page"))
		c, err := cache.Start[page](n, cfg)
		require.NoError(t, err)
		all = append(all, node{c, n.System()})
	}
	w.AwaitUp(time.Minute)
	return all
}

// title returns the title of a cached page.
func title(n node, key string) string {
	p, ok := n.Get(key)
	if !ok {
		return "none"
	}
	return p.Title
}

func TestAValueThatOneNodeSetsReachesAllNodes(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := start(t, w, cache.Config{After: time.Minute}, "a:1", "b:1", "c:1")
		want := "none"
		agree := func(within time.Duration) {
			t.Helper()
			began := time.Now()
			w.Until(want, time.Minute, func() bool {
				return title(nodes[0], "home") == want && title(nodes[1], "home") == want && title(nodes[2], "home") == want
			})
			require.LessOrEqual(t, time.Since(began), within)
		}
		for i := range 10 { // each time, all nodes have the former value decoded
			want = fmt.Sprint("version ", i)
			require.NoError(t, nodes[i%3].Set("home", page{Title: want}))
			require.Equal(t, want, title(nodes[i%3], "home"), "it holds at once on its own node")
			agree(100 * time.Millisecond)
		}
		late := start(t, w, cache.Config{After: time.Minute}, "d:1")[0]
		w.Until("a new node has it", 10*time.Second, func() bool { return title(late, "home") == want })
		require.NoError(t, nodes[1].Remove("home"))
		want = "none"
		agree(100 * time.Millisecond)

		require.NoError(t, nodes[0].Set("home", page{Title: "again"}))
		want = "again"
		agree(100 * time.Millisecond)
		time.Sleep(55 * time.Second)
		agree(0)
		want = "none"
		agree(10 * time.Second) // the entry expires
	})
}

func TestTheCacheIsBounded(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		c := start(t, w, cache.Config{KeysMax: 10}, "a:1")[0]
		for i := range 100 {
			require.NoError(t, c.Set(fmt.Sprint(i), page{Title: fmt.Sprint(i)}))
			require.Equal(t, fmt.Sprint(i), title(c, fmt.Sprint(i)))
			time.Sleep(time.Millisecond)
		}
		time.Sleep(5 * time.Second)
		for i := range 100 {
			_, ok := c.Get(fmt.Sprint(i))
			require.Equal(t, i >= 90, ok, i)
		}
	})
}

func TestRemovingAbsentKeysEvictsNothing(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := start(t, w, cache.Config{KeysMax: 10}, "a:1", "b:1")
		for i := range 10 {
			require.NoError(t, nodes[0].Set(fmt.Sprint(i), page{Title: "kept"}))
		}
		for i := range 1000 {
			require.NoError(t, nodes[i%2].Remove(fmt.Sprint("absent", i/3)))
			time.Sleep(time.Millisecond)
		}
		time.Sleep(5 * time.Second)
		for _, n := range nodes {
			for i := range 10 {
				require.Equal(t, "kept", title(n, fmt.Sprint(i)))
			}
			require.Len(t, component.All[*ddata.Data](n.sys)[0].Keys(""), 20, "the removals are bounded too")
		}
	})
}

func TestARemovalReachesAValueThatItsNodeHasNotReceived(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := start(t, w, cache.Config{}, "a:1", "b:1")
		w.Net.Cut("a:1", "b:1")
		require.NoError(t, nodes[0].Set("home", page{Title: "stale"}))
		time.Sleep(time.Second)
		require.NoError(t, nodes[1].Remove("home"))
		w.Net.Heal("a:1", "b:1")
		time.Sleep(10 * time.Second)
		require.Equal(t, "none none", title(nodes[0], "home")+" "+title(nodes[1], "home"))
	})
}

func TestAnUndecodableValueIsAMissAndCanBeReplaced(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		type numberedPage struct{ Title float64 }
		older, b := start(t, w, cache.Config{}, "a:1")[0], w.Open("b:1")
		require.NoError(t, codec.Register[numberedPage](b.System().Registry(), "page"))
		newer, err := cache.Start[numberedPage](b, cache.Config{})
		require.NoError(t, err)
		w.AwaitUp(time.Minute)
		time.Sleep(5 * time.Second)
		for range 2 {
			require.NoError(t, older.Set("home", page{Title: "old"}))
			time.Sleep(time.Second)
			require.Equal(t, "old", title(older, "home"))
			require.NoError(t, newer.Set("home", numberedPage{2.5}))
			time.Sleep(time.Second)
			require.Equal(t, "none", title(older, "home"))
		}
	})
}

// A node that misses the notification of a change still reads the new value soon.
func TestACacheCatchesUpOnAMissedChange(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := start(t, w, cache.Config{}, "a:1", "b:1")
		require.NoError(t, nodes[0].Set("home", page{Title: "old"}))
		w.Until("it arrives", time.Second, func() bool { return title(nodes[1], "home") == "old" })
		nodes[1].sys.StopActor(nodes[1].sys.RefAt("", "/system/cache-cache"))
		time.Sleep(time.Second)
		require.NoError(t, nodes[0].Set("home", page{Title: "new"}))
		time.Sleep(time.Second)
		require.Equal(t, "old", title(nodes[1], "home"))
		time.Sleep(10 * time.Second)
		require.Equal(t, "new", title(nodes[1], "home"))
	})
}

func TestInvalidCachesAndKeysAreRefused(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		n := w.Open("a:1")
		_, err := cache.Start[page](n, cache.Config{Name: "pages"})
		require.ErrorContains(t, err, `start cache "pages": `)
		require.ErrorContains(t, err, "registered")
		_, err = cache.Start[string](n, cache.Config{KeysMax: -1})
		require.ErrorContains(t, err, "KeysMax")
		c, err := cache.Start[string](n, cache.Config{})
		require.NoError(t, err)
		for _, key := range []string{"x*", strings.Repeat("x", 2000)} {
			require.Error(t, c.Set(key, "y"))
			_, ok := c.Get(key)
			require.False(t, ok)
		}
		require.NoError(t, c.Set("", "empty"))
		got, _ := c.Get("")
		require.Equal(t, "empty", got)
	})
}

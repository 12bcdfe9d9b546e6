package ddata_test

import (
	"bytes"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

// logged is a log that a test can read at any time.
type logged struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logged) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logged) has(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text.String(), text)
}

func TestTheLogWarnsOfLargeKeys(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		var l logged
		log := zerolog.New(&l)
		w.Configure = func(c *clustertest.Config) { c.System.Logger = &log }
		n := startWith(t, w, ddata.Config{KeyBytes: 1000, AllBytes: 1500}, "a:1")[0]
		for _, key := range []string{"cart", "room"} {
			_, err := use[ddata.GSet[string]](t, n, key).Update(t.Context(), ddata.Local, func(s ddata.GSet[string]) ddata.GSet[string] {
				return s.Add(strings.Repeat("x", 1000))
			})
			require.NoError(t, err)
		}
		w.Until("it warns of the key and of all", time.Minute, func() bool {
			return l.has(`the key \"room\" (GSet of string) takes`) && l.has("the distributed data takes")
		})
		_, err := ddata.Start(n.Cluster, ddata.Config{Name: "other", KeyBytes: -1})
		require.ErrorContains(t, err, "KeyBytes")
	})
}

func TestAnErrorRepeatsNeitherAnElementNorALongName(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		n := startWith(t, w, ddata.Config{}, "a:1")[0]
		secret := strings.Repeat("secret", 1<<18)
		_, err := use[ddata.GSet[string]](t, n, "k").Update(t.Context(), ddata.Local, func(s ddata.GSet[string]) ddata.GSet[string] { return s.Add(secret) })
		require.ErrorContains(t, err, "1572864 bytes, at most 1048576")
		require.NotContains(t, err.Error(), "secret")

		_, err = ddata.Use[ddata.Flag](n.data, secret)
		require.ErrorContains(t, err, "(1572864 bytes)")
		require.Less(t, len(err.Error()), 300)
	})
}

func TestWithoutLargeMessagesOnlyAChangeThatFitsNoFrameIsRefused(t *testing.T) {
	type texts = ddata.LWWMap[int, string]
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) { c.Remote.LargeMax = -1 }
		nodes := startWith(t, w, ddata.Config{}, "a:1", "b:1")
		put := func(from, end, size int) (err error) {
			for i := from; i < end && err == nil; i++ {
				_, err = use[texts](t, nodes[0], "k").Update(t.Context(), ddata.Local, func(m texts) texts { return m.Put(i, strings.Repeat("x", size)) })
			}
			return err
		}
		requireEntries := func(want int) {
			time.Sleep(2 * time.Minute)
			for _, n := range nodes {
				m, err := use[texts](t, n, "k").Get(t.Context(), ddata.Local)
				require.NoError(t, err)
				require.Equal(t, want, m.Len())
			}
		}
		require.NoError(t, put(0, 300, 2000))
		err := put(300, 301, 300_000)
		require.ErrorIs(t, err, codec.ErrTooLarge)
		require.ErrorContains(t, err, "holds at most 196608")
		requireEntries(300)

		// A new node can't copy the value. The later changes that it collects outgrow a frame too.
		late := startWith(t, w, ddata.Config{}, "c:1")[0]
		require.NoError(t, put(300, 600, 2000))
		requireEntries(600)
		_, err = use[texts](t, late, "k").Get(t.Context(), ddata.Local)
		require.ErrorIs(t, err, codec.ErrTooLarge)
	})
}

func TestReadsKeepFailingAfterTheHolderOfAnOversizedValueHasLeft(t *testing.T) {
	type texts = ddata.LWWMap[int, string]
	for _, remaining := range [][]string{{"b:1"}, {"b:1", "c:1", "d:1"}} {
		clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
			w.Configure = func(c *clustertest.Config) { c.Remote.LargeMax = -1 }
			put := func(n *node, key, size int) {
				_, err := use[texts](t, n, "k").Update(t.Context(), ddata.Local, func(m texts) texts { return m.Put(key, strings.Repeat("x", size)) })
				require.NoError(t, err)
			}
			holder := startWith(t, w, ddata.Config{}, "a:1")[0]
			put(holder, 0, 300_000)
			var nodes []*node
			for _, addr := range remaining {
				nodes = append(nodes, startWith(t, w, ddata.Config{}, addr)...)
			}
			put(nodes[0], 1, 1) // the remaining nodes have equal, incomplete copies
			time.Sleep(time.Minute)
			w.Stop(holder.Cluster)
			for range 120 {
				time.Sleep(time.Second)
				for _, n := range nodes {
					_, err := use[texts](t, n, "k").Peek()
					require.ErrorIs(t, err, codec.ErrTooLarge)
				}
			}
			_, err := use[texts](t, nodes[0], "k").Peek()
			require.ErrorContains(t, err, "the value is lost: delete the key")

			require.NoError(t, use[texts](t, nodes[0], "k").Delete(t.Context(), ddata.All))
			for _, n := range nodes {
				_, err := use[texts](t, n, "k").Peek()
				require.ErrorIs(t, err, ddata.ErrDeleted)
			}
		})
	}
}

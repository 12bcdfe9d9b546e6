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

func TestAnUpdateThatRemotingCantSendIsRefused(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) { c.Remote.LargeMax = 1 << 20 }
		nodes := startWith(t, w, ddata.Config{}, "a:1", "b:1")
		add := func(letter string) error {
			_, err := use[ddata.GSet[string]](t, nodes[0], "k").Update(t.Context(), ddata.Local, func(s ddata.GSet[string]) ddata.GSet[string] {
				return s.Add(strings.Repeat(letter, 600_000))
			})
			return err
		}
		require.NoError(t, add("a"))
		err := add("b")
		require.ErrorIs(t, err, codec.ErrTooLarge)
		require.ErrorContains(t, err, "the limit is 983040 bytes")
		for _, n := range nodes {
			set, err := use[ddata.GSet[string]](t, n, "k").Get(t.Context(), ddata.Majority)
			require.NoError(t, err)
			require.Equal(t, 1, set.Len())
		}
	})
}

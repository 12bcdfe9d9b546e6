package ddata_test

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/testkit"
)

// The older version of the program can decode a rate of 2, but not one of 250.
type (
	rate[N int8 | int64] struct{ PerSecond N }
	oldRate              = rate[int8]
	newRate              = rate[int64]
)

func (r rate[N]) Merge(o rate[N]) rate[N] { return rate[N]{max(r.PerSecond, o.PerSecond)} }

const undecodable = "can't be decoded as ddata_test.rate[int8]"

// errorLog collects the errors that nodes log.
type errorLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *errorLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *errorLog) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), text)
}

func incompatibleReleases(t *testing.T, w *clustertest.World) (old, next *node, log *errorLog) {
	log = &errorLog{}
	logger := zerolog.New(log).Level(zerolog.ErrorLevel)
	w.Configure = func(c *clustertest.Config) { c.System.Logger = &logger }
	nodes := start(t, w, "a:1", "b:1")
	require.NoError(t, codec.Register[oldRate](nodes[0].System().Registry(), "test.Rate.v1"))
	require.NoError(t, codec.Register[newRate](nodes[1].System().Registry(), "test.Rate.v1"))
	return nodes[0], nodes[1], log
}

// failsToUpdate checks that an update fails because modify reads an undecodable value, and that the
// key stays as it was.
func failsToUpdate[T ddata.Type[T]](t *testing.T, n *node, name string, modify func(T) T) {
	t.Helper()
	before := n.data.Stats().Updates
	_, err := use[T](t, n, name).Update(t.Context(), ddata.All, modify)
	require.ErrorContains(t, err, undecodable)
	require.Equal(t, before, n.data.Stats().Updates)
}

func TestAnUndecodableRegisterNeverPassesForAnEmptyOne(t *testing.T) {
	type (
		older = ddata.LWWRegister[oldRate]
		newer = ddata.LWWRegister[newRate]
	)
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		old, next, log := incompatibleReleases(t, w)
		key := use[older](t, old, "limit")
		update(t, next, "limit", func(r newer) newer { return r.Set(newRate{2}) })
		require.NoError(t, local[older](t, old, "limit").Err())
		update(t, next, "limit", func(r newer) newer { return r.Set(newRate{250}) })

		for _, level := range []ddata.Level{ddata.Local, ddata.Majority} {
			r, err := key.Get(t.Context(), level)
			require.ErrorContains(t, err, undecodable)
			require.ErrorContains(t, r.Err(), undecodable)
		}
		_, err := old.data.Value("limit")
		require.ErrorContains(t, err, undecodable)
		failsToUpdate(t, old, "limit", func(r older) older {
			if _, isSet := r.Get(); !isSet {
				return r.Set(oldRate{100})
			}
			return r
		})
		require.Equal(t, 1, log.count(`"key":"limit"`))

		probe := testkit.NewProbe(t, old.System())
		key.Subscribe(probe)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go func() {
			for r := range key.Changes(ctx) {
				probe.PID().Tell(r)
			}
		}()
		probe.ExpectNoMessage(time.Second)
		update(t, old, "limit", func(r older) older { return r.Set(oldRate{3}) })
		for range 2 {
			msg := probe.Next()
			if changed, ok := msg.(ddata.Changed[older]); ok {
				msg = changed.Value
			}
			got, _ := msg.(older).Get()
			require.Equal(t, oldRate{3}, got)
		}
	})
}

func TestAnUndecodableChangeOfACustomFailsTheReadAndIsKept(t *testing.T) {
	type (
		older = ddata.Custom[oldRate]
		newer = ddata.Custom[newRate]
	)
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		old, next, _ := incompatibleReleases(t, w)
		update(t, old, "peak", func(c older) older { return c.Merge(oldRate{1}) })
		require.Equal(t, oldRate{1}, local[older](t, old, "peak").Value())
		update(t, next, "peak", func(c newer) newer { return c.Merge(newRate{250}) })

		_, err := use[older](t, old, "peak").Get(t.Context(), ddata.Local)
		require.ErrorContains(t, err, undecodable)
		failsToUpdate(t, old, "peak", func(c older) older { return c.Merge(oldRate{c.Value().PerSecond + 7}) })
		update(t, old, "peak", func(c older) older { return c.Merge(oldRate{2}) })
		require.Equal(t, newRate{250}, local[newer](t, next, "peak").Value())
	})
}

func TestAMapStaysUsableBesideAnUndecodableValue(t *testing.T) {
	type (
		older = ddata.LWWMap[string, oldRate]
		newer = ddata.LWWMap[string, newRate]
	)
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		old, next, log := incompatibleReleases(t, w)
		update(t, next, "limits", func(m newer) newer { return m.Put("ada", newRate{250}).Put("bert", newRate{2}) })
		m := local[older](t, old, "limits")
		require.Equal(t, map[string]oldRate{"bert": {2}}, maps.Collect(m.All()))
		require.Equal(t, 1, log.count(`"key":"limits"`))
		require.ErrorContains(t, m.Err(), undecodable)

		double := func(customer string) func(older) older {
			return func(m older) older {
				r, _ := m.Get(customer)
				return m.Put(customer, oldRate{2 * r.PerSecond})
			}
		}
		failsToUpdate(t, old, "limits", double("ada"))
		update(t, old, "limits", double("bert"))
		require.Equal(t, map[string]newRate{"ada": {250}, "bert": {4}}, maps.Collect(local[newer](t, next, "limits").All()))
		require.NoError(t, update(t, old, "limits", func(m older) older { return m.Remove("ada") }).Err())
	})
}

// checkUndecodable fills a key on the newer node with a decodable and an undecodable rate, and
// checks what the older node makes of them. list returns the rates that it can read.
func checkUndecodable[Old interface {
	ddata.Type[Old]
	Err() error
}, New ddata.Type[New]](t *testing.T, old, next *node, name string, add func(New, newRate) New, list func(Old) []oldRate) {
	t.Helper()
	update(t, next, name, func(v New) New { return add(v, newRate{2}) })
	require.NoError(t, local[Old](t, old, name).Err())
	update(t, next, name, func(v New) New { return add(v, newRate{250}) })
	value := local[Old](t, old, name)
	require.ErrorContains(t, value.Err(), undecodable)
	require.Equal(t, []oldRate{{2}}, list(value))
	failsToUpdate(t, old, name, func(v Old) Old { list(v); return v })
}

func TestEveryCollectionReportsAnUndecodableElement(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		old, next, _ := incompatibleReleases(t, w)
		checkUndecodable(t, old, next, "set",
			func(s ddata.ORSet[newRate], r newRate) ddata.ORSet[newRate] { return s.Add(r) },
			func(s ddata.ORSet[oldRate]) []oldRate { return slices.Collect(s.All()) })
		checkUndecodable(t, old, next, "growing set",
			func(s ddata.GSet[newRate], r newRate) ddata.GSet[newRate] { return s.Add(r) },
			func(s ddata.GSet[oldRate]) []oldRate { return slices.Collect(s.All()) })
		checkUndecodable(t, old, next, "keys",
			func(m ddata.PNCounterMap[newRate], r newRate) ddata.PNCounterMap[newRate] { return m.Add(r, 1) },
			func(m ddata.PNCounterMap[oldRate]) []oldRate { return slices.Collect(maps.Keys(maps.Collect(m.All()))) })
		type multi[E any] = ddata.ORMultiMap[string, E]
		checkUndecodable(t, old, next, "nested sets",
			func(m multi[newRate], r newRate) multi[newRate] { return m.Add("k", r) },
			func(m multi[oldRate]) []oldRate { return slices.Collect(m.Get("k")) })
	})
}

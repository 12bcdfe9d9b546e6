package concurrent

import (
	"runtime"
	"strconv"
	"sync"
	"testing"
	"time"
	"weak"

	"github.com/stretchr/testify/require"
)

type value struct {
	key   string
	owner *WeakMap[string, value] // like a ref, which points to the system that holds the map
}

func (m *owned) get(key string) *value {
	return m.GetOrMake(key, func() *value { return &value{key, &m.WeakMap} })
}

type owned struct{ WeakMap[string, value] }

func TestEachKeyKeepsItsOwnValueWhileTheValueIsReferenced(t *testing.T) {
	var m owned
	require.Nil(t, m.Get("a"))
	a, b := m.get("a"), m.get("b")
	require.NotSame(t, a, b)
	for range 3 {
		runtime.GC()
		require.Same(t, a, m.get("a"))
		require.Same(t, b, m.Get("b"))
	}
	require.Equal(t, 2, m.Len())
	runtime.KeepAlive(a)
	runtime.KeepAlive(b)
}

func TestValuesThatNobodyHasAreForgotten(t *testing.T) {
	m := &owned{}
	held := m.get("held")
	for i := range 10_000 {
		require.NotNil(t, m.get(strconv.Itoa(i)))
	}
	collectUntil(t, func() bool { return m.Len() == 1 })
	require.Same(t, held, m.get("held"))

	again := m.get("7")
	forget(forgotten[string, value]{key: "7"})                                  // a cleanup whose map is gone
	forget(forgotten[string, value]{in: weak.Make(&m.WeakMap), key: "7"})       // a late cleanup of an earlier value
	forget(forgotten[string, value]{in: weak.Make(&m.WeakMap), key: "unknown"}) // a cleanup of a key that is already forgotten
	require.Same(t, again, m.get("7"))
	runtime.KeepAlive(again)
	runtime.KeepAlive(held)
}

// A value may refer to the owner of its map. Both are still collected.
func TestAMapIsForgottenWithItsValues(t *testing.T) {
	gone := make(chan struct{})
	func() {
		m := &owned{}
		runtime.AddCleanup(m, func(c chan struct{}) { close(c) }, gone)
		require.Same(t, &m.WeakMap, m.get("a").owner)
	}()
	collectUntil(t, func() bool {
		select {
		case <-gone:
			return true
		default:
			return false
		}
	})
}

func TestGoroutinesGetTheSameValue(t *testing.T) {
	var m owned
	got := make([]*value, 8)
	for range 20 {
		var all sync.WaitGroup
		for i := range got {
			all.Go(func() { got[i] = m.get("x") })
		}
		all.Wait()
		for _, v := range got {
			require.Same(t, got[0], v)
		}
		clear(got)
		runtime.GC()
	}
}

// collectUntil collects garbage until holds returns true: cleanups run some time after a
// collection.
func collectUntil(t *testing.T, holds func() bool) {
	t.Helper()
	for late := time.Now().Add(30 * time.Second); !holds(); runtime.Gosched() {
		require.True(t, time.Now().Before(late))
		runtime.GC()
	}
}

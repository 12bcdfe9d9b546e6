package clone_test

import (
	"reflect"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/storage/clone"
)

// cache is a map that other goroutines may modify under a mutex.
type cache interface {
	parts() (sync.Locker, map[string]int)
}

type (
	lockable    struct{ mu sync.Mutex }
	nestedCache struct{ inner guarded }
	// embeddingCache has its mutex in one field, and its map in another.
	embeddingCache struct {
		lockable
		counts map[string]int
	}
	arrayCache    [2]guarded
	sliceCache    []guarded
	pointingCache struct {
		mu     *sync.RWMutex
		counts map[string]int
	}
	lockerCache struct {
		mu     sync.Locker
		counts map[string]int
	}
	wrappingCache struct{ inner pointingCache }
	// guardedCache has its mutex somewhere in a field of type G.
	guardedCache[G any] struct {
		guard   G
		counts  map[string]int
		mutexOf func(G) sync.Locker
	}
	named struct {
		name string
		mu   *sync.Mutex
	}
	namedCache struct {
		named
		counts map[string]int
	}
)

func (c *guardedCache[G]) parts() (sync.Locker, map[string]int) { return c.mutexOf(c.guard), c.counts }
func (c *namedCache) parts() (sync.Locker, map[string]int)      { return c.mu, c.counts }

func guardedBy[G any](guard G, mutexOf func(G) sync.Locker) cache {
	return &guardedCache[G]{guard, map[string]int{"x": 1}, mutexOf}
}

func (c *nestedCache) parts() (sync.Locker, map[string]int)    { return &c.inner, c.inner.counts }
func (c *embeddingCache) parts() (sync.Locker, map[string]int) { return &c.mu, c.counts }
func (c *arrayCache) parts() (sync.Locker, map[string]int)     { return &c[1], c[1].counts }
func (c sliceCache) parts() (sync.Locker, map[string]int)      { return &c[1], c[1].counts }
func (c pointingCache) parts() (sync.Locker, map[string]int)   { return c.mu, c.counts }
func (c lockerCache) parts() (sync.Locker, map[string]int)     { return c.mu, c.counts }
func (c *wrappingCache) parts() (sync.Locker, map[string]int)  { return c.inner.parts() }

func eachCache(t *testing.T, test func(t *testing.T, c cache)) {
	counts := func() map[string]int { return map[string]int{"x": 1} }
	for name, c := range map[string]cache{
		"a mutex in a nested struct":         &nestedCache{guarded{counts: counts()}},
		"a mutex in an embedded struct":      &embeddingCache{counts: counts()},
		"a mutex in an array":                &arrayCache{1: {counts: counts()}},
		"a mutex in a slice":                 sliceCache{1: {counts: counts()}},
		"a pointer to a mutex, in a value":   pointingCache{new(sync.RWMutex), counts()},
		"a pointer to a mutex, in a pointer": &pointingCache{new(sync.RWMutex), counts()},
		"a pointer to a mutex, nested":       &wrappingCache{pointingCache{new(sync.RWMutex), counts()}},
		"a sync.Locker":                      lockerCache{new(sync.Mutex), counts()},
		"an embedded pointer to a mutex":     &namedCache{named{"prices", new(sync.Mutex)}, counts()},
		"a pointer to a wrapped mutex":       guardedBy(new(lockable), func(g *lockable) sync.Locker { return &g.mu }),
		"a slice of mutexes":                 guardedBy(make([]sync.Mutex, 2), func(g []sync.Mutex) sync.Locker { return &g[1] }),
		"an array of pointers to mutexes":    guardedBy([2]*sync.Mutex{1: {}}, func(g [2]*sync.Mutex) sync.Locker { return g[1] }),
		"a sync.Cond":                        guardedBy(sync.NewCond(new(sync.Mutex)), func(g *sync.Cond) sync.Locker { return g.L }),
	} {
		t.Run(name, func(t *testing.T) { test(t, c) })
	}
}

// cart is a state with data of its own, and a cache.
type cart struct {
	Items  map[string]int
	prices cache
}

func isSameMap(a, b map[string]int) bool {
	return reflect.ValueOf(a).UnsafePointer() == reflect.ValueOf(b).UnsafePointer()
}

func TestOnlyDataWhoseMutexIsLockedIsShared(t *testing.T) {
	eachCache(t, func(t *testing.T, c cache) {
		original := &cart{map[string]int{}, c}
		mu, counts := c.parts()
		mu.Lock()
		copied := cloneOf(original)
		mu.Unlock()
		_, copiedCounts := copied.prices.parts()
		require.True(t, isSameMap(counts, copiedCounts))
		require.False(t, isSameMap(original.Items, copied.Items))

		copiedMu, copiedCounts := cloneOf(original).prices.parts()
		require.False(t, isSameMap(counts, copiedCounts))
		require.Equal(t, counts, copiedCounts)
		for _, m := range []sync.Locker{mu, copiedMu} {
			require.True(t, m.(interface{ TryLock() bool }).TryLock(), "a mutex is left locked")
			m.Unlock()
		}
	})
}

// Copying without the mutex would crash the process sooner or later, and the race detector would report it.
func TestACacheIsCopiedUnderItsMutex(t *testing.T) {
	eachCache(t, func(t *testing.T, c cache) {
		const rounds = 2000
		mu, counts := c.parts()
		var writer sync.WaitGroup
		defer writer.Wait()
		writer.Go(func() {
			for range rounds {
				mu.Lock()
				counts["x"]++
				counts["y"]--
				mu.Unlock()
			}
		})
		for range rounds {
			mu, counts := cloneOf(cart{prices: c}).prices.parts()
			mu.Lock()
			sum := counts["x"] + counts["y"]
			mu.Unlock()
			if sum != 1 {
				t.Fatal("the copy was made in the middle of an update")
			}
		}
	})
}

func TestTwoPartsWithOneMutexAreBothCopied(t *testing.T) {
	mu := new(sync.RWMutex)
	original := []pointingCache{{mu, map[string]int{}}, {mu, map[string]int{}}}
	copied := cloneOf(original)
	require.False(t, isSameMap(original[1].counts, copied[1].counts))
	require.Same(t, copied[0].mu, copied[1].mu)
	require.NotSame(t, mu, copied[0].mu)
}

func TestTheExportedFieldsOfAStateAreCopiedWhileItsSharedMutexIsLocked(t *testing.T) {
	type state struct {
		Items  map[string]int
		mu     *sync.Mutex
		prices map[string]int
		Parts  []state
	}
	mu := new(sync.Mutex)
	original := state{map[string]int{}, mu, map[string]int{}, []state{{Items: map[string]int{}, mu: mu}}}
	original.mu.Lock()
	defer original.mu.Unlock()
	byValue, _ := new(clone.Cloner).Clone(original)
	byPointer, _ := new(clone.Cloner).Clone(&original)
	for _, copied := range []state{byValue.(state), *byPointer.(*state)} {
		require.False(t, isSameMap(original.Items, copied.Items))
		require.False(t, isSameMap(original.Parts[0].Items, copied.Parts[0].Items))
		require.True(t, isSameMap(original.prices, copied.prices))
	}
}

func TestNeitherReadersNorOtherCopiesMakeACopyShareItsData(t *testing.T) {
	readLocked, idle := new(sync.RWMutex), new(sync.Mutex)
	readLocked.RLock()
	defer readLocked.RUnlock()
	var copies sync.WaitGroup
	for range 4 {
		copies.Go(func() {
			for _, own := range []cache{pointingCache{readLocked, map[string]int{}}, lockerCache{idle, map[string]int{}}} {
				_, original := own.parts()
				for range 1000 {
					if _, copied := cloneOf(own).parts(); isSameMap(original, copied) { // each call has a new Cloner
						t.Errorf("the copy of a %T shares its map", own)
						return
					}
				}
			}
		})
	}
	copies.Wait()
}

package concurrent_test

import (
	"maps"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/concurrent"
)

func TestConcurrentFirstUsesShareOneMap(t *testing.T) {
	for range 200 {
		var m concurrent.Map
		var writers sync.WaitGroup
		for key := range 3 {
			writers.Go(func() { m.Store(key, -key) })
		}
		writers.Wait()
		m.Delete(1)
		require.Equal(t, map[any]any{0: 0, 2: -2}, maps.Collect(m.Range))
	}
}

func TestLoadDoesNotAllocateItsKey(t *testing.T) {
	var m concurrent.Map
	key := [2]int{1000, 1000}
	require.Zero(t, testing.AllocsPerRun(100, func() {
		key[0]++
		m.Load(key)
	}))
}

func TestCompareAndSwapNeedsTheCurrentValue(t *testing.T) {
	var p concurrent.Pointer[int]
	first, second := new(1), new(2)
	concurrent.Store(&p, first)
	require.False(t, concurrent.CompareAndSwap(&p, nil, second))
	require.True(t, concurrent.CompareAndSwap(&p, first, second))
	require.Same(t, second, concurrent.Load(&p))
}

package base_test

import (
	"maps"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/opaque"
)

func TestConcurrentFirstUsesShareOneMap(t *testing.T) {
	for range 200 {
		var m opaque.Map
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
	var m opaque.Map
	key := [2]int{1000, 1000}
	require.Zero(t, testing.AllocsPerRun(100, func() {
		key[0]++
		m.Load(key)
	}))
}

func TestCompareAndSwapNeedsTheCurrentValue(t *testing.T) {
	var p opaque.Pointer[int]
	first, second := new(1), new(2)
	opaque.Store(&p, first)
	require.False(t, opaque.CompareAndSwap(&p, nil, second))
	require.True(t, opaque.CompareAndSwap(&p, first, second))
	require.Same(t, second, opaque.Load(&p))
}

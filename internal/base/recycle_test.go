package base_test

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/recycle"
)

func TestARecycledBufferIsEmptyAndFits(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		n := rnd.IntN(1 << rnd.IntN(19))
		b := recycle.Get(n)
		require.Empty(t, b)
		require.GreaterOrEqual(t, cap(b), n)
		require.LessOrEqual(t, cap(b), 2*n+8)
		recycle.Put(b[:n])
	}
}

func TestACollectorJoinsPiecesOfAnySize(t *testing.T) {
	rnd, message := rand.New(rand.NewPCG(1, 2)), make([]byte, 300_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(message)
	var c recycle.Collector
	for range 50 {
		want := message[rnd.IntN(len(message)):]
		rest := want
		for n := 1 + rnd.IntN(100); n < len(rest); n = rnd.IntN(1 << rnd.IntN(18)) {
			c.Add(rest[:n])
			rest = rest[n:]
			require.Equal(t, len(want)-len(rest), c.Len())
			require.True(t, len(c.Head()) > 0 && bytes.HasPrefix(want, c.Head()))
		}
		got := c.Join(rest)
		require.True(t, bytes.Equal(want, got))
		require.Zero(t, c.Len())
		recycle.Put(got)
	}
}

// allocatedBy returns the bytes that f allocates while the pools are empty. It takes the least of
// several runs, because the runtime also allocates now and then.
func allocatedBy(f func()) uint64 {
	var all []uint64
	for range 3 {
		runtime.GC()
		runtime.GC()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		f()
		runtime.ReadMemStats(&after)
		all = append(all, after.TotalAlloc-before.TotalAlloc)
	}
	return slices.Min(all)
}

// A peer that isn't trusted chooses the pieces, and may never send the last one. The simplest
// alternative appends them to one buffer.
func TestACollectorAllocatesNoMoreThanAppending(t *testing.T) {
	// The slack is for the list of chunks, and for the pools' own tables, which have an entry of 128
	// bytes for each processor.
	slack := uint64(2<<10 + 16*128*runtime.GOMAXPROCS(0))
	for _, c := range []struct{ size, count int }{{1, 1}, {1, 5000}, {1000, 70}, {64 << 10, 1}, {64 << 10, 2}, {64 << 10, 15}, {200_000, 2}} {
		piece := make([]byte, c.size)
		var appended []byte
		var collector recycle.Collector
		byAppend := allocatedBy(func() {
			appended = nil
			for range c.count {
				appended = append(appended, piece...)
			}
		})
		byCollector := allocatedBy(func() {
			collector = recycle.Collector{}
			for range c.count {
				collector.Add(piece)
			}
		})
		require.LessOrEqual(t, byCollector, byAppend+slack, "%+v", c)
	}
}

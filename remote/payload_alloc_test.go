//go:build !race

package remote_test

import (
	"math"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/testkit/memnet"
)

// requireAllocatesAtMost checks the bytes that the process allocates for each byte that send
// transfers. A garbage collection may empty the pools at any time, so the best attempt counts.
func requireAllocatesAtMost(t *testing.T, limit float64, size int, send func()) {
	t.Helper()
	least := math.Inf(1)
	for n := 0; least > limit && n < 100; n++ {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		send()
		runtime.ReadMemStats(&after)
		least = min(least, float64(after.TotalAlloc-before.TotalAlloc)/float64(size))
	}
	require.LessOrEqual(t, least, limit, "%d bytes", size)
}

func TestOnlyTheDecodedPayloadIsAllocated(t *testing.T) {
	pair(t, func(t *testing.T, net *memnet.Network, a, b *node) {
		limit := 1.3
		if net != nil {
			limit += 1.2 // the network in memory copies the bytes
		}
		registerPayloads(t, a, b)
		there := b.inbox("there")
		ref := a.sys.RefOf(there.pid.Location())
		for _, size := range []int{250_000, 900_000} {
			msg := payloads{Plain: payload(0, size, false)}
			requireAllocatesAtMost(t, limit, size, func() { ref.Tell(msg); there.next() })
		}
	})
}

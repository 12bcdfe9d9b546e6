package bound

import (
	"runtime"
	"testing"
)

// Slack is the number of bytes that a decoder may allocate regardless of the size of its input.
const Slack = 64 << 10

// Allocation calls f, and fails the test if f allocates more than [Slack] + 2*input bytes, where
// input is the length of the data that f decodes. It calls runtime.ReadMemStats twice, which
// briefly stops all goroutines.
func Allocation(t testing.TB, input int, f func()) {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	if got, most := after.TotalAlloc-before.TotalAlloc, uint64(Slack+2*input); got > most {
		t.Fatalf("%d bytes of input made it allocate %d bytes, %d are allowed", input, got, most)
	}
}

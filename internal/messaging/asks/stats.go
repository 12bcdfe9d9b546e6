package asks

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// sampleInterval is the shortest time between two measured asks.
const sampleInterval = time.Millisecond

// LatencyBounds returns the upper bounds of the latency histogram's buckets, in ascending order.
// The histogram has one additional bucket for latencies above the last bound.
func LatencyBounds() (all []time.Duration) {
	for unit := 10 * time.Microsecond; unit <= time.Second; unit *= 10 {
		all = append(all, unit, unit*5/2, unit*5)
	}
	return all
}

// Stats collects the failure count and the latency histogram of the asks to one group of refs. It
// is safe for concurrent use.
type Stats struct {
	bounds  []time.Duration
	sampled atomic.Int64 // start of the last measured ask, in Unix nanoseconds

	mu      sync.Mutex
	figures StatsSnapshot
}

// StatsSnapshot is a point-in-time copy of the counters in a [Stats].
type StatsSnapshot struct {
	Name string
	// Failed counts the asks that timed out, were not delivered, or were answered with a failure.
	Failed uint64
	// Buckets counts the measured asks by latency, see [LatencyBounds]. Sum is their total latency.
	Buckets []uint64
	Sum     time.Duration
}

// NewStats returns empty statistics for the group of refs with the given name.
func NewStats(name string) *Stats {
	bounds := LatencyBounds()
	return &Stats{bounds: bounds, figures: StatsSnapshot{Name: name, Buckets: make([]uint64, len(bounds)+1)}}
}

// Sample reports whether an ask that starts now should be measured. The choice doesn't depend on
// the outcome of the ask.
func (s *Stats) Sample(now time.Time) bool {
	last, at := s.sampled.Load(), now.UnixNano()
	return time.Duration(at-last).Abs() >= sampleInterval && s.sampled.CompareAndSwap(last, at)
}

// Observe records the latency of a measured ask.
func (s *Stats) Observe(latency time.Duration) {
	bucket, _ := slices.BinarySearch(s.bounds, latency)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.figures.Buckets[bucket]++
	s.figures.Sum += max(latency, 0)
}

// Fail counts an ask that has failed.
func (s *Stats) Fail() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.figures.Failed++
}

// Snapshot returns a copy of the current counters.
func (s *Stats) Snapshot() StatsSnapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	figures := s.figures
	figures.Buckets = slices.Clone(figures.Buckets)
	return figures
}

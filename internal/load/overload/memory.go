package overload

import (
	"math"
	"runtime"
	"runtime/metrics"
)

// Names of the runtime metrics that a MemoryMeter reads. All memory that hasn't been released to
// the operating system counts towards the memory limit.
const (
	total    = "/memory/classes/total:bytes"
	released = "/memory/classes/heap/released:bytes"
	free     = "/memory/classes/heap/free:bytes"
	unused   = "/memory/classes/heap/unused:bytes"
	objects  = "/memory/classes/heap/objects:bytes"
	live     = "/gc/heap/live:bytes"
	cycles   = "/gc/cycles/total:gc-cycles"
)

// MemoryMeter reads the runtime's memory metrics. Make one with [NewMemoryMeter].
type MemoryMeter struct{ samples []metrics.Sample }

// NewMemoryMeter returns a meter.
func NewMemoryMeter() *MemoryMeter {
	m := &MemoryMeter{}
	for _, name := range []string{total, released, free, unused, objects, live, cycles} {
		m.samples = append(m.samples, metrics.Sample{Name: name})
	}
	return m
}

// Needed returns the bytes of memory that survived the last garbage collection, including stacks
// and the runtime's own memory, and the number of collections so far. Heap objects allocated or
// dropped since that collection don't affect the result. The total heap size would be a poor
// measure, because even a healthy process lets garbage fill the heap up to the limit.
func (m *MemoryMeter) Needed() (bytes int64, collections uint64) {
	metrics.Read(m.samples)
	return m.outsideHeap() + m.at(5), uint64(m.at(6))
}

// unreleasable returns the bytes of [MemoryMeter.Needed] and the gaps between objects, which the
// runtime also counts against its limit.
func (m *MemoryMeter) unreleasable() int64 {
	needed, _ := m.Needed()
	return needed + m.at(3)
}

// InUse returns the bytes of memory that are currently allocated. Unlike [MemoryMeter.Needed], it
// includes new objects and garbage that hasn't been freed yet.
func (m *MemoryMeter) InUse() int64 {
	metrics.Read(m.samples)
	return m.outsideHeap() + m.at(4)
}

// outsideHeap returns the bytes of the stacks, and of the runtime's own memory.
func (m *MemoryMeter) outsideHeap() int64 { return max(m.at(0)-m.at(1)-m.at(2)-m.at(3)-m.at(4), 0) }

func (m *MemoryMeter) at(i int) int64 {
	if v := m.samples[i].Value; v.Kind() == metrics.KindUint64 {
		return int64(min(v.Uint64(), math.MaxInt64))
	}
	return 0 // a newer runtime may have removed the metric
}

// AfterCollections calls f on a goroutine of the runtime soon after each garbage collection, until
// f returns false. If collections follow each other closely, one call may stand for two. f must not
// block.
func AfterCollections(f func() (again bool)) {
	runtime.AddCleanup(new(*byte), func(f func() bool) { // an object without pointers might share its memory with a live object
		if f() {
			AfterCollections(f)
		}
	}, f)
}

// LiveHeap returns the bytes of the heap that the last garbage collection could not free.
func LiveHeap() uint64 {
	sample := []metrics.Sample{{Name: live}}
	metrics.Read(sample)
	if sample[0].Value.Kind() != metrics.KindUint64 {
		return 0 // a newer runtime may have removed the metric
	}
	return sample[0].Value.Uint64()
}

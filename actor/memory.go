package actor

import (
	"runtime"
	"sync"

	"github.com/troupe-go/troupe/internal/load/overload"
)

// Memory reports the memory limit and the memory usage, from which a system decides how much work
// to accept. The default implementation queries Go's runtime; tests and the simulator provide their
// own in Config.Memory. Its methods are safe for concurrent use.
type Memory interface {
	// Limit returns how many bytes the process may use; 0 means no limit.
	Limit() int64
	// Live returns the bytes in use that a garbage collection would not free, according
	// to the last collection. It neither blocks nor allocates.
	Live() int64
	// Collect runs a garbage collection if necessary, so that Live no longer counts memory that has
	// recently become garbage. It may take a second. The system calls it when backlogs have grown,
	// and when it waits for memory to be freed.
	Collect()
}

var _ overload.ProcessMemory = (*processMemory)(nil)

type processMemory struct {
	mu        sync.Mutex
	meter     *overload.MemoryMeter
	collected uint64 // number of collections at the last call of Collect
}

func (m *processMemory) Limit() int64 { return overload.MemoryLimit() }

func (m *processMemory) Live() int64 {
	needed, _ := m.read()
	return needed
}

func (m *processMemory) InUse() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.ownMeter().InUse()
}

func (m *processMemory) AfterCollections(f func() bool) { overload.AfterCollections(f) }

func (m *processMemory) ReserveHeadroom() { overload.ReserveHeadroom() }

func (m *processMemory) ReleaseHeadroom() { overload.ReleaseHeadroom() }

func (m *processMemory) read() (needed int64, collections uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.ownMeter().Needed()
}

// ownMeter returns the meter, and creates it if necessary. The caller holds the lock.
func (m *processMemory) ownMeter() *overload.MemoryMeter {
	if m.meter == nil {
		m.meter = overload.NewMemoryMeter()
	}
	return m.meter
}

// Collect runs a garbage collection only if the runtime has run none since the last call.
func (m *processMemory) Collect() {
	_, collections := m.read()
	m.mu.Lock()
	idle := m.collected == collections
	m.collected = collections
	m.mu.Unlock()
	if idle {
		runtime.GC()
	}
}

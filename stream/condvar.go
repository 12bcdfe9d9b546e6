package stream

import (
	"sync"

	"github.com/troupe-go/troupe/actor"
)

// condVar is a mutex with a condition variable, like sync.Cond. It uses latches, so that goroutines
// can wait through the system's executor.
type condVar struct {
	mu      sync.Mutex
	changed *actor.Latch // opens at the next change; nil if nobody is waiting
}

// nextChange returns a latch that the next call of unlockChanged opens. The caller must hold m.mu.
func (m *condVar) nextChange() *actor.Latch {
	if m.changed == nil {
		m.changed = &actor.Latch{}
	}
	return m.changed
}

// unlockChanged releases the lock, and wakes the goroutines that wait for a change.
func (m *condVar) unlockChanged() {
	changed := m.changed
	m.changed = nil
	m.mu.Unlock()
	if changed != nil {
		changed.Open()
	}
}

package memory

import (
	"math"
	"runtime/debug"
	"sync"
)

// softLimit manages the runtime's memory limit, which all systems of a process share.
type softLimit struct {
	mu sync.Mutex
	limits
	replaced     limits // when the program has last replaced a lowered limit
	reservations int
	meter        *Meter // nil unless collections are followed
}

type limits struct {
	declared int64 // by the program
	applied  int64 // in the runtime, when it was last read or set
}

var processLimit softLimit

// Limit returns the memory limit of this process in bytes, as set by GOMEMLIMIT or
// debug.SetMemoryLimit; 0: there is no limit. Headroom doesn't change the result.
func Limit() int64 {
	processLimit.mu.Lock()
	defer processLimit.mu.Unlock()
	processLimit.read()
	if processLimit.declared == math.MaxInt64 {
		return 0
	}
	return processLimit.declared
}

// ReserveHeadroom lowers the runtime's memory limit until each call has had its [ReleaseHeadroom]. Garbage then gets a third of the free
// memory, or what the live heap leaves of two thirds of [Limit], whichever is more.
func ReserveHeadroom() { processLimit.reserve() }

// ReleaseHeadroom ends one reservation.
func ReleaseHeadroom() { processLimit.release() }

func (l *softLimit) reserve() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.meter == nil {
		l.meter = NewMeter()
		AfterCollections(l.noteCollection)
	}
	l.reservations++
	if l.reservations == 1 {
		l.apply()
	}
}

func (l *softLimit) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reservations--
	if l.reservations == 0 {
		l.apply()
	}
}

func (l *softLimit) noteCollection() (again bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reservations == 0 {
		l.meter = nil
		return false
	}
	l.apply()
	return true
}

// read adopts a limit that the program has set in the meantime. If the program has restored a lowered limit, the declared limit of that
// time applies again. The caller holds the lock.
func (l *softLimit) read() {
	switch current := debug.SetMemoryLimit(-1); current {
	case l.applied:
	case l.replaced.applied:
		l.limits, l.replaced = l.replaced, limits{}
	default:
		if l.applied != l.declared {
			l.replaced = l.limits
		}
		l.limits = limits{declared: current, applied: current}
	}
}

// apply gives the runtime the limit that the reservations require. The caller holds the lock.
func (l *softLimit) apply() {
	l.read()
	limit := l.declared
	if l.reservations > 0 && limit < math.MaxInt64 {
		free := max(limit-l.meter.unreleasable(), 0)
		limit -= min(free/3*2, limit/3)
	}
	if limit == l.applied {
		return
	}
	if previous := debug.SetMemoryLimit(limit); previous != l.applied { // the program has just set a limit
		debug.SetMemoryLimit(previous)
		return
	}
	l.applied = limit
}

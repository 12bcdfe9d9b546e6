package overload

import (
	"math"
	"runtime/debug"
	"sync"
)

// softLimit manages the runtime's memory limit, which all systems of a process share.
type softLimit struct {
	mu sync.Mutex
	limits
	// replaced saves the limits from when the program last overwrote a limit that this package had
	// lowered, in case the program later restores the lowered value.
	replaced     limits
	reservations int
	// meter measures the live memory. It is non-nil exactly while a callback is registered to run
	// after garbage collections.
	meter *MemoryMeter
}

type limits struct {
	declared int64 // memory limit that the program has set, in bytes
	applied  int64 // the Go runtime's actual limit, as last read or set
}

var processLimit softLimit

// MemoryLimit returns the memory limit of this process in bytes, as set by GOMEMLIMIT or
// debug.SetMemoryLimit, or 0 if there is none. [ReserveHeadroom] doesn't affect the result.
func MemoryLimit() int64 {
	processLimit.mu.Lock()
	defer processLimit.mu.Unlock()
	processLimit.read()
	if processLimit.declared == math.MaxInt64 {
		return 0
	}
	return processLimit.declared
}

// ReserveHeadroom lowers the Go runtime's memory limit, so that garbage is collected before it
// fills the process's memory. The lowered limit is two thirds of [MemoryLimit], or the live memory
// plus a third of the free memory, whichever is higher. It applies until every call has been
// matched by a call of [ReleaseHeadroom].
func ReserveHeadroom() { processLimit.reserve() }

// ReleaseHeadroom undoes one call of [ReserveHeadroom]. The last release restores the program's
// memory limit.
func ReleaseHeadroom() { processLimit.release() }

func (l *softLimit) reserve() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.meter == nil {
		l.meter = NewMemoryMeter()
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

// read updates l if the program has changed the Go runtime's memory limit. Normally the new value
// counts as the limit that the program wants. The caller holds l.mu.
//
// The exception is a value that the program has merely saved and restored. Suppose that this
// package lowered the limit from 3 GB to 2 GB. If the program sets another limit and later restores
// the 2 GB, read again treats 3 GB as the limit that the program wants.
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

// apply sets the runtime's memory limit: lowered while headroom is reserved, and otherwise as the
// program declared it. The caller holds l.mu.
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

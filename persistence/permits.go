package persistence

import (
	"reflect"
	"sync"
)

// PermitsDefault is a number of concurrent recoveries that suits most stores.
const PermitsDefault = 50

// Permits limits how many recoveries run at the same time, first come, first served. After
// a node has crashed, thousands of actors recover elsewhere; without a limit they would all
// replay at once. Make one with [NewPermits] to share it among actors of your choice. It is safe
// for concurrent use.
type Permits struct {
	mu      sync.Mutex
	free    int
	waiting []func()
}

// NewPermits returns permits for most concurrent recoveries. A number below 1 means
// [PermitsDefault].
func NewPermits(most int) *Permits {
	if most < 1 {
		most = PermitsDefault
	}
	return &Permits{free: most}
}

// tryAcquire takes a permit if one is free, and reports whether it did.
func (p *Permits) tryAcquire() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.free == 0 {
		return false
	}
	p.free--
	return true
}

// acquire calls granted as soon as there is a permit: at once, or when another recovery ends.
// So a waiting actor needs no goroutine.
func (p *Permits) acquire(granted func()) {
	p.mu.Lock()
	if p.free == 0 {
		p.waiting = append(p.waiting, granted)
		p.mu.Unlock()
		return
	}
	p.free--
	p.mu.Unlock()
	granted()
}

// release returns a permit, or passes it to the actor that has waited the longest.
func (p *Permits) release() {
	p.mu.Lock()
	if len(p.waiting) == 0 {
		p.free++
		p.mu.Unlock()
		return
	}
	granted := p.waiting[0]
	p.waiting[0] = nil
	p.waiting = p.waiting[1:]
	p.mu.Unlock()
	granted()
}

// claimsDefault is how many recoveries with the default permits may have begun. Only [PermitsDefault] of them read at a time. The
// others claim their ids, which a journal commits together, and which is all that a new actor needs.
const claimsDefault = 256

// defaultPermits has the permits of actors whose Config has none. Each journal has its own, so one
// that hangs holds up only the actors that need it.
type defaultPermits struct {
	mu        sync.Mutex
	byJournal map[Journal]*sharedPermits
}

type sharedPermits struct {
	journal     Journal // the key in defaultPermits
	begin, read *Permits
	users       int // recoveries that run or wait; without any, the permits are forgotten
}

// take returns the permits for one recovery from a journal. Pass them to giveBack after the recovery.
func (d *defaultPermits) take(j Journal) *sharedPermits {
	if !reflect.ValueOf(j).Comparable() {
		j = nil // all journals that can't be compared share
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	shared := d.byJournal[j]
	if shared == nil {
		if d.byJournal == nil {
			d.byJournal = make(map[Journal]*sharedPermits)
		}
		shared = &sharedPermits{journal: j, begin: NewPermits(claimsDefault), read: NewPermits(PermitsDefault)}
		d.byJournal[j] = shared
	}
	shared.users++
	return shared
}

func (d *defaultPermits) giveBack(shared *sharedPermits) {
	d.mu.Lock()
	defer d.mu.Unlock()
	shared.users--
	if shared.users == 0 {
		delete(d.byJournal, shared.journal)
	}
}

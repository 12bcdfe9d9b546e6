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

// NewPermits returns a Permits that allows the given number of concurrent recoveries. A number
// below 1 means [PermitsDefault].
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

// acquire takes a permit and calls granted, either at once or when another recovery releases its
// permit. The callback saves each waiting actor a goroutine.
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

// claimsDefault limits the recoveries in progress for one journal when Config.Permits is nil. Only
// [PermitsDefault] of them may read events at a time. This limit is higher because a journal
// commits concurrent claims together, and a new actor needs only its claim.
const claimsDefault = 256

// defaultPermits holds the recovery permits for actors whose Config.Permits is nil. Each journal
// has separate permits, so an unresponsive journal delays only its own actors.
type defaultPermits struct {
	mu        sync.Mutex
	byJournal map[Journal]*sharedPermits
}

// sharedPermits holds the default permits of one journal. A recovery needs a begin permit to claim
// its id, and also a read permit if the id has events.
type sharedPermits struct {
	journal     Journal // key of this entry in defaultPermits.byJournal
	begin, read *Permits
	users       int // number of running or waiting recoveries; at 0 the entry is removed
}

// take returns the default concurrency limiters that all recoveries from the journal j share, and
// counts the caller as one of their users. It doesn't acquire a permit. Pass the result to giveBack
// after the recovery.
func (d *defaultPermits) take(j Journal) *sharedPermits {
	if !reflect.ValueOf(j).Comparable() {
		j = nil // journals that can't be map keys share one entry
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

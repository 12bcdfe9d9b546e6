package actor

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/secret"
	"github.com/troupe-go/troupe/internal/wire"
)

// Path prefixes of asks, and of other refs that aren't actors.
const (
	tempPrefix  = wire.TempPath
	lastingMark = wire.LastingMark
)

const (
	tempsFirst = 64   // initial number of slots in a stripe
	tempsKept  = 4096 // a larger stripe is freed when its last name is released
)

// tempStripeShift is the position of the bits of a number that name its stripe. The lower bits name its slot.
const tempStripeShift = 32

// temps holds the replies and other refs, not actors, that other nodes know by a number.
// Anyone who knows the number can answer, so the numbers seen so far must not reveal the
// next one. A number is only given out if its slot is free. So lookups need no search,
// and the table has no collisions.
type temps struct {
	seed    uint64 // see secret.Numbers
	stripes []tempStripe
}

// newTemps returns an empty table. stripes is a power of two.
func newTemps(stripes int, seed uint64) temps {
	return temps{seed: seed, stripes: make([]tempStripe, stripes)}
}

type tempStripe struct {
	mu      sync.Mutex
	numbers *rand.ChaCha8 // nil until the first name
	slots   []temp        // the length is a power of two
	count   int
	_       cacheLine
}

// tempOver replaces the number of a ref that ended without ever having a name. A log line
// or a forwarded message may ask for its name later. It must not get one then, because
// nothing would release it.
const tempOver = ^uint64(0)

type temp struct {
	n uint64
	p *process
}

// stripeOf returns the stripe that has the number.
func (all *temps) stripeOf(n uint64) *tempStripe {
	return &all.stripes[n>>tempStripeShift&uint64(len(all.stripes)-1)]
}

// slot returns the slot for the number. The caller holds the lock, and the stripe isn't
// empty.
func (t *tempStripe) slot(n uint64) *temp { return &t.slots[n&uint64(len(t.slots)-1)] }

// name returns the number of p, which is stored in id, and assigns one if there is none.
// A ref that has ended gets a number that leads nowhere.
func (all *temps) name(p *process, id *atomic.Uint64) uint64 {
	if n := id.Load(); n != 0 {
		return n
	}
	stripe := 0 // other refs than asks are rare
	if r, asks := p.t.(*reply); asks {
		stripe = r.stripe(len(all.stripes))
	}
	t := &all.stripes[stripe]
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.numbers == nil {
		t.numbers = secret.Numbers(all.seed, "")
	}
	if 2*t.count >= len(t.slots) {
		t.grow()
	}
	stripeBits := uint64(len(all.stripes)-1) << tempStripeShift
	for {
		n := t.numbers.Uint64()&^stripeBits | uint64(stripe)<<tempStripeShift
		if s := t.slot(n); n != 0 && n != tempOver && s.p == nil {
			if !id.CompareAndSwap(0, n) {
				return id.Load() // another goroutine has named or released it
			}
			*s = temp{n, p}
			t.count++
			return n
		}
	}
}

func (t *tempStripe) grow() {
	old := t.slots
	t.slots = make([]temp, max(2*len(old), tempsFirst))
	for _, s := range old {
		if s.p != nil {
			*t.slot(s.n) = s
		}
	}
}

// get returns the process with the number n, or nil.
func (all *temps) get(n uint64) *process {
	t := all.stripeOf(n)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.count == 0 {
		return nil
	}
	if s := t.slot(n); s.n == n {
		return s.p
	}
	return nil
}

// named returns all refs that have a name.
func (all *temps) named() (refs []*process) {
	for i := range all.stripes {
		t := &all.stripes[i]
		t.mu.Lock()
		for _, s := range t.slots {
			if s.p != nil {
				refs = append(refs, s.p)
			}
		}
		t.mu.Unlock()
	}
	return refs
}

// TempNames returns how many asks, and other refs that aren't actors, have a name because
// another node knows them. An idle system has none.
//
// TempNames is for Troupe's own packages. It keeps working, but programs don't need it.
func (s *System) TempNames() int { return len(s.temps.named()) }

func (all *temps) remove(r *reply) { all.release(&r.temp) }

// release frees the name. The ref never gets another one.
func (all *temps) release(id *atomic.Uint64) {
	if id.CompareAndSwap(0, tempOver) {
		return
	}
	n := id.Load()
	t := all.stripeOf(n)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.count == 0 || t.slot(n).n != n {
		return // already released
	}
	*t.slot(n) = temp{}
	t.count--
	if t.count == 0 && len(t.slots) > tempsKept {
		t.slots = nil
	}
}

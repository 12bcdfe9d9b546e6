package actor

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/wire"
)

// Path prefixes of asks, and of other refs that aren't actors.
const (
	tempPrefix  = wire.TempPath
	lastingMark = wire.LastingMark
)

const (
	tempsFirst = 64   // initial number of slots
	tempsKept  = 4096 // a larger table is freed when its last name is released
)

// temps holds the replies and other refs, not actors, that other nodes know by a number.
// Anyone who knows the number can answer, so the numbers seen so far must not reveal the
// next one. A number is only given out if its slot is free. So lookups need no search,
// and the table has no collisions.
type temps struct {
	mu      sync.Mutex
	numbers *rand.ChaCha8
	slots   []temp // the length is a power of two
	count   int
}

// tempOver replaces the number of a ref that ended without ever having a name. A log line
// or a forwarded message may ask for its name later. It must not get one then, because
// nothing would release it.
const tempOver = ^uint64(0)

type temp struct {
	n uint64
	p *process
}

// slot returns the slot for the number. The caller holds the lock, and the table isn't
// empty.
func (t *temps) slot(n uint64) *temp { return &t.slots[n&uint64(len(t.slots)-1)] }

// name returns the number of p, which is stored in id, and assigns one if there is none.
// A ref that has ended gets a number that leads nowhere.
func (t *temps) name(p *process, id *atomic.Uint64) uint64 {
	if n := id.Load(); n != 0 {
		return n
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if 2*t.count >= len(t.slots) {
		t.grow()
	}
	for {
		n := t.numbers.Uint64()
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

func (t *temps) grow() {
	old := t.slots
	t.slots = make([]temp, max(2*len(old), tempsFirst))
	for _, s := range old {
		if s.p != nil {
			*t.slot(s.n) = s
		}
	}
}

// get returns the process with the number n, or nil.
func (t *temps) get(n uint64) *process {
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

// asking returns the asks that wait for an answer from an actor on the given incarnation
// of a node.
func (t *temps) asking(addr string, uid uint64) (asks []*reply) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.slots {
		if s.p == nil {
			continue
		}
		r, ok := s.p.t.(*reply)
		if !ok || r.asked == nil {
			continue
		}
		if there, ok := r.asked.t.(*remoteTarget); ok && there.loc.UID == uid && there.loc.Addr == addr {
			asks = append(asks, r)
		}
	}
	return asks
}

// TempNames returns how many asks, and other refs that aren't actors, have a name because
// another node knows them. An idle system has none.
//
// TempNames is for Troupe's own packages. It keeps working, but programs don't need it.
func (s *System) TempNames() int {
	s.temps.mu.Lock()
	defer s.temps.mu.Unlock()
	return s.temps.count
}

func (t *temps) remove(r *reply) { t.release(&r.temp) }

// release frees the name. The ref never gets another one.
func (t *temps) release(id *atomic.Uint64) {
	if id.CompareAndSwap(0, tempOver) {
		return
	}
	n := id.Load()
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

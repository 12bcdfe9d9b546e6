package actor

import (
	"math/rand/v2"
	"net/url"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/secret"
	"github.com/troupe-go/troupe/internal/wire"
)

// The path of a ref in [temps] begins with tempPrefix. For refs other than asks, such as adapters,
// lastingMark follows the prefix.
const (
	tempPrefix  = wire.TempPath
	lastingMark = wire.LastingMark
)

const (
	tempsFirst = 64   // initial number of slots in a stripe
	tempsKept  = 4096 // a stripe with more slots frees them when it becomes empty
)

// tempStripeShift divides the number of a ref in [temps]: the bits from this position upwards
// select the stripe, and the lower bits select the slot.
const tempStripeShift = 32

// temps assigns numbers to refs that aren't actors, such as asks and adapters, so that other nodes
// can address them. Anyone who knows an ask's number can answer it, so the numbers must be
// unpredictable. A random number is used only if its slot is free, so the table has no collisions
// and a lookup reads a single slot.
type temps struct {
	// seed initialises the generators of the random numbers by which other nodes address asks and
	// other temporary refs.
	seed    uint64
	stripes []tempStripe
}

// newTemps returns an empty table of the temporary addresses by which other nodes reach asks and
// adapters. stripes is the number of separately locked parts, and must be a power of two.
func newTemps(stripes int, seed uint64) temps {
	return temps{seed: seed, stripes: make([]tempStripe, stripes)}
}

type tempStripe struct {
	mu      sync.Mutex
	numbers *rand.ChaCha8 // generator of ref numbers; created on first use
	// slots is a hash table that holds the temporary ref with the number n at the index n %
	// len(slots). Its length is a power of two.
	slots []temp
	count int
	_     cacheLine
}

// tempOver is stored as the number of a ref that was released before it was assigned a number. A
// log line or a forwarded message may still request the ref's location later. tempOver prevents the
// ref from being registered then, which would leak its slot.
const tempOver = wire.EndedTempID

type temp struct {
	n uint64
	p *process
}

// stripeOf returns the stripe that is responsible for the ref number n.
func (all *temps) stripeOf(n uint64) *tempStripe {
	return &all.stripes[n>>tempStripeShift&uint64(len(all.stripes)-1)]
}

// slot returns the hash-table slot for the temporary ref with the number n. The caller must hold
// t.mu, and t.slots must not be empty.
func (t *tempStripe) slot(n uint64) *temp { return &t.slots[n&uint64(len(t.slots)-1)] }

// name returns the number by which other nodes can address the temporary ref p. The first call
// assigns the number, stores it in id, and registers p. If p has been released, the returned number
// resolves to no ref.
func (all *temps) name(p *process, id *atomic.Uint64) uint64 {
	if n := id.Load(); n != 0 {
		return n
	}
	stripe := 0 // refs other than asks are rare, so they share a stripe
	group, ordered := uint32(0), false
	if r, asks := p.t.(*reply); asks {
		group, ordered = r.answerGroup()
		stripe = r.stripe(len(all.stripes))
	}
	t := &all.stripes[stripe]
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.numbers == nil {
		t.numbers = secret.Numbers(all.seed, "")
	}
	// Keep at least half of the slots free, so that the loop below needs at most two draws on
	// average.
	if 2*t.count >= len(t.slots) {
		t.grow()
	}
	stripeBits := uint64(len(all.stripes)-1) << tempStripeShift
	for {
		n := t.numbers.Uint64()&^stripeBits | uint64(stripe)<<tempStripeShift
		if ordered {
			n = wire.WithAnswerGroup(n, group)
		}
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

// answerGroup returns the group within which an answer from another node must stay in order; see
// wire.AnswerGroup. It returns false if any group will do, because the asker waits for one answer
// at a time. All promises, which have no asked ref, share one group.
func (r *reply) answerGroup() (uint32, bool) {
	if r.receiver != nil {
		return (*r.receiver).answerGroup()
	}
	return 0, r.asked == nil
}

// answerGroup returns the group of the answers to the actor's asynchronous asks. An entity's name is
// its escaped id, so those answers also stay in order with the messages for the entity.
func (c *cell) answerGroup() uint32 {
	id, err := url.PathUnescape(c.name)
	if id == "" || err != nil {
		return uint32(c.id)
	}
	return wire.KeyGroup([]byte(id))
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

// get returns the ask or other temporary ref that is registered under the number n, or nil.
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

// named returns all refs that are currently registered in the table.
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

// TempNames implements handle.Stats.
func (r runtimeOf) TempNames() int { return len(r.sys.temps.named()) }

func (all *temps) remove(r *reply) { all.release(&r.temp) }

// release unregisters the ref whose number is stored in id. The ref can't be registered again.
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

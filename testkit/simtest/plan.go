package simtest

import (
	"time"

	"github.com/cespare/xxhash/v2"
)

// plan says which parts of a seed take place. The zero plan leaves out nothing. Shrinking
// searches for a small plan that fails like the whole seed.
type plan struct {
	off   []string       // fields of Swarm that are set to zero
	sizes map[string]int // upper limits for World.Size
	// Only this window of each Chaos and Load takes place. until == 0: up to the end.
	from, until time.Duration
	// A list that isn't nil replaces what the seed would draw.
	operations []operationID
	faults     []injection
	mishaps    []mishap
}

type operationID struct{ load, number int }

// injection is a fault of Chaos, with all that is needed to inject it without the others.
type injection struct {
	chaos  int // the number of the call of Chaos
	family string
	at     time.Duration // since that call
	draws  int           // how many numbers had been drawn from the stream of Chaos
}

// mishap is a fault of one call or write. The key depends on the content of the call and not
// on its time, so it stays the same when other parts of the seed are left out.
type mishap struct {
	key  uint32
	fate fate
}

// fate is what happens to a call or a write.
type fate uint8

const (
	fateNone        fate = iota
	fateAnswerLost       // it takes effect, and the caller doesn't learn that
	fateRequestLost      // it has no effect
	fateLate             // it takes effect after the caller has given up
)

// usage is what took place in a run: the material for a smaller plan.
type usage struct {
	operations []operationID
	faults     []injection
	mishaps    []mishap
	sizes      map[string]int
	span       time.Duration // the longest Chaos or Load
	first      time.Duration // the earliest operation or fault, since its Load or Chaos began
	last       time.Duration // the latest
	loads      int
	chaoses    int
	repeats    map[uint64]uint64 // how often each call was made, by the hash of its content
}

// window returns the part of the time d that the plan keeps.
func (w *World) window(d time.Duration) (from, until time.Duration) {
	w.used.span = max(w.used.span, d)
	if w.plan.until > 0 {
		d = min(d, w.plan.until)
	}
	return min(w.plan.from, d), d
}

// begins records the time of an operation or a fault, before it is added to its list.
func (u *usage) begins(at time.Duration) {
	if len(u.operations)+len(u.faults) == 0 || at < u.first {
		u.first = at
	}
	u.last = max(u.last, at)
}

// events returns the size of a run, which shrinking reduces.
func (u *usage) events() int { return len(u.operations) + len(u.faults) + len(u.mishaps) }

// identify returns a key for a call, made of its content and the number of such calls before.
func (w *World) identify(content string) uint64 {
	h := xxhash.Sum64String(content)
	before := w.used.repeats[h]
	w.used.repeats[h]++
	return mix(h^before, 0x9e3779b97f4a7c15)
}

// decide returns the fate of a call: the one that was drawn, unless the plan lists the mishaps.
func (w *World) decide(key uint64, drawn fate) fate {
	m := mishap{key: uint32(key), fate: drawn}
	if w.plan.mishaps != nil {
		m.fate = fateNone
		for _, planned := range w.plan.mishaps {
			if planned.key == m.key {
				m = planned
			}
		}
	}
	if m.fate != fateNone {
		w.used.mishaps = append(w.used.mishaps, m)
	}
	return m.fate
}

// Size returns n, or a number from 1 to n while a failure is being shrunk. Use it for quantities that
// make a report longer, such as the number of nodes or accounts. The name identifies the quantity in the
// command that replays the shrunk run.
func (w *World) Size(name string, n int) int {
	if limit, ok := w.plan.sizes[name]; ok {
		n = min(n, limit)
	}
	w.used.sizes[name] = max(w.used.sizes[name], n)
	return n
}

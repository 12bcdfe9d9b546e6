package simtest

import (
	"time"

	"github.com/cespare/xxhash/v2"
)

// plan selects which of a seed's client operations and faults a run includes. The zero plan
// includes all of them. Shrinking searches for a small plan that still fails in the same way.
type plan struct {
	off []string // kinds of fault to disable in this run, as field names of Swarm
	// sizes holds upper limits, by name, for the quantities that a test obtains from [World.Size],
	// such as its number of nodes.
	sizes map[string]int
	// from and until restrict each Chaos and Load to this time window, measured from its start. If
	// until is 0, the window extends to the end.
	from, until time.Duration
	// operations lists the client operations to run; nil means all that the seed generates. The
	// fields faults and mishaps select the injected faults in the same way.
	operations []operationID
	faults     []injection
	mishaps    []mishap
}

type operationID struct{ load, number int }

// injection describes one fault injected by [World.Chaos], in enough detail to replay it without
// the other faults.
type injection struct {
	chaos  int // index of the Chaos call that injected the fault
	family string
	at     time.Duration // time of the fault, from the start of its Chaos call
	// draws is how many random numbers had been drawn before the fault, so that a replay can
	// restore the generator's position.
	draws int
}

// mishap records that one call or write was lost or delayed, or that its reply was lost. Its key is
// derived from the content of the call rather than its time, so the key stays valid when shrinking
// omits other parts of the run.
type mishap struct {
	key  uint32
	fate fate
}

// fate specifies the fault, if any, that the simulator injects into one call or write.
type fate uint8

const (
	fateNone        fate = iota
	fateAnswerLost       // the call takes effect, but its reply is lost
	fateRequestLost      // the request is lost, and has no effect
	fateLate             // the call takes effect after the caller has given up
)

// usage lists the client operations and faults that actually occurred in a run. The shrinker builds
// smaller plans from it.
type usage struct {
	operations []operationID
	faults     []injection
	mishaps    []mishap
	sizes      map[string]int
	span       time.Duration // duration of the longest Chaos or Load
	// first is the time of the first client operation or fault, measured from the start of the Load
	// or Chaos call that produced it.
	first time.Duration
	// last is the time of the last client operation or fault, measured from the start of the Load
	// or Chaos call that produced it.
	last    time.Duration
	loads   int
	chaoses int
	repeats map[uint64]uint64 // how often each call was made, by the hash of its content
}

// window returns the time range to simulate of a Chaos or Load with the duration d. The range is 0
// to d, unless shrinking has narrowed it.
func (w *World) window(d time.Duration) (from, until time.Duration) {
	w.used.span = max(w.used.span, d)
	if w.plan.until > 0 {
		d = min(d, w.plan.until)
	}
	return min(w.plan.from, d), d
}

// begins extends the range from u.first to u.last to include at, the time of an operation or fault.
// Call it before appending the item to its list, because it recognises the first item by the empty
// lists.
func (u *usage) begins(at time.Duration) {
	if len(u.operations)+len(u.faults) == 0 || at < u.first {
		u.first = at
	}
	u.last = max(u.last, at)
}

// events returns the total number of client operations and faults in the run. Shrinking tries to
// minimise it.
func (u *usage) events() int { return len(u.operations) + len(u.faults) + len(u.mishaps) }

// identify returns a key for a call that doesn't depend on the call's time: a hash of content and
// of the number of earlier calls with the same content.
func (w *World) identify(content string) uint64 {
	h := xxhash.Sum64String(content)
	before := w.used.repeats[h]
	w.used.repeats[h]++
	return mix(h^before, 0x9e3779b97f4a7c15)
}

// decide returns the fault to inject into the call with the given key. It records the fault, so
// that a failing run can be reduced to fewer faults (shrunk). Normally the result is drawn, which
// the caller has chosen at random. If a shrunk run has a list of faulty calls, that list decides
// instead.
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

// Size returns n, or a number from 1 to n while a failure is being shrunk. Use it for quantities
// that make a report longer, such as the number of nodes or accounts. The name identifies the
// quantity in the command that replays the shrunk run.
func (w *World) Size(name string, n int) int {
	if limit, ok := w.plan.sizes[name]; ok {
		n = min(n, limit)
	}
	w.used.sizes[name] = max(w.used.sizes[name], n)
	return n
}

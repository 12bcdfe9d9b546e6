package loadgen

import (
	"sync"
	"time"
)

// fact is the expected value of one boolean in an entity's state: "read" or "in feed". The zero
// fact is known to be false.
type fact struct {
	value bool
	// mayBe records the writes that are in doubt. mayBe[index(v)] is the latest time at which a
	// failed write of v can take effect, or zero if there is no such write. v remains an acceptable
	// answer until a write succeeds that was sent at or after that time.
	mayBe [2]time.Time
}

func index(v bool) int {
	if v {
		return 1
	}
	return 0
}

// succeeded records that the service acknowledged a write of v. sent is the time at which the write
// was sent.
func (f *fact) succeeded(v bool, sent time.Time) {
	f.value = v
	for i, until := range f.mayBe {
		if !until.After(sent) { // the failed write can no longer overwrite this one
			f.mayBe[i] = time.Time{}
		}
	}
}

// failed records that a write of v is in doubt, and may take effect at any time up to until.
func (f *fact) failed(v bool, until time.Time) {
	if i := index(v); until.After(f.mayBe[i]) {
		f.mayBe[i] = until
	}
}

// allows reports whether v is an acceptable answer: the last acknowledged value, or that of a write
// in doubt.
func (f *fact) allows(v bool) bool {
	return f.value == v || !f.mayBe[index(v)].IsZero()
}

// either reports whether both true and false are acceptable answers, because a write is in doubt.
func (f *fact) either() bool { return f.allows(!f.value) }

// Indexes into pair.facts.
const (
	factRead = iota
	factInFeed
	factCount
)

// pair holds the expected state and the queued requests for one user and artifact.
type pair struct {
	user     string
	artifact int64

	// facts is the expected state of the pair's entity. It needs no lock, because only one
	// goroutine at a time sends the pair's requests.
	facts [factCount]fact

	// mu guards the pair's request queue (waiting) and the flags busy and touched.
	mu      sync.Mutex
	busy    bool
	waiting []arrival
	touched bool
}

// push queues the request a for p's user and artifact. It returns true if no goroutine is draining
// that queue; the caller must then start one.
func (p *pair) push(a arrival) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.touched = true
	p.waiting = append(p.waiting, a)
	if p.busy {
		return false
	}
	p.busy = true
	return true
}

// pop removes and returns the next queued request for p's user and artifact. If the queue is empty,
// pop returns false, and the caller must stop working on p.
func (p *pair) pop() (arrival, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.waiting) == 0 {
		p.busy, p.waiting = false, nil
		return arrival{}, false
	}
	a := p.waiting[0]
	p.waiting = p.waiting[1:]
	return a, true
}

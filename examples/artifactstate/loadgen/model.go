package loadgen

import (
	"sync"
	"time"
)

// fact is the model's knowledge of one fact of a pair. The zero fact is known to be false.
type fact struct {
	value bool
	// mayBe has, for false and for true, the time until which a failed set of that value
	// may still take effect. If it isn't zero, the fact may have that value, even after
	// this time, until a set succeeds that was sent later.
	mayBe [2]time.Time
}

func index(v bool) int {
	if v {
		return 1
	}
	return 0
}

// succeeded records that a set of v, sent at the given time, was acknowledged.
func (f *fact) succeeded(v bool, sent time.Time) {
	f.value = v
	for i, until := range f.mayBe {
		if !until.After(sent) { // the failed set came before this one, or will never take effect
			f.mayBe[i] = time.Time{}
		}
	}
}

// failed records that a set of v had no clear answer and may take effect until the given
// time.
func (f *fact) failed(v bool, until time.Time) {
	if i := index(v); until.After(f.mayBe[i]) {
		f.mayBe[i] = until
	}
}

// allows reports whether v is a possible answer.
func (f *fact) allows(v bool) bool {
	return f.value == v || !f.mayBe[index(v)].IsZero()
}

// either reports whether both values are possible.
func (f *fact) either() bool { return f.allows(!f.value) }

// The facts of a pair.
const (
	factRead = iota
	factInFeed
	factCount
)

type pair struct {
	user     string
	artifact int64

	// facts is used only by the goroutine that works on the pair.
	facts [factCount]fact

	// mu guards the fields below.
	mu      sync.Mutex
	busy    bool
	waiting []arrival
	touched bool
}

// push adds an arrival. It returns true if no goroutine works on the pair; the caller must
// then start one.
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

// pop returns the next arrival. If there is none, the caller must stop working on the pair.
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

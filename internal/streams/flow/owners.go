package flow

import (
	"sync"

	"github.com/troupe-go/troupe/actor"
)

// Owners records which actors of a system have open streams, so that sharding doesn't treat them as
// idle. It is safe for concurrent use.
type Owners struct {
	mu   sync.Mutex
	open map[actor.PID]int
}

// OwnersOf returns the Owners of a system.
func OwnersOf(sys *actor.System) (*Owners, error) {
	return actor.Extension(sys, func(*actor.System) (*Owners, error) { return &Owners{open: map[actor.PID]int{}}, nil })
}

// Add counts a stream of an actor. Call remove once, when the stream has ended.
func (o *Owners) Add(owner actor.PID) (remove func()) {
	o.change(owner, 1)
	return func() { o.change(owner, -1) }
}

func (o *Owners) change(owner actor.PID, by int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.open[owner] += by
	if o.open[owner] == 0 {
		delete(o.open, owner)
	}
}

// Has reports whether an actor has an open stream. A nil Owners has no actors.
func (o *Owners) Has(owner actor.PID) bool {
	if o == nil {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.open[owner] > 0
}

package doctor

import (
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// blocked remembers which actors took too long for a message, to see later whether they still do.
type blocked struct {
	sys *actor.System
	mu  sync.Mutex
	all []suspect // oldest first
}

// suspect is an actor when its slow turn was noticed.
type suspect struct {
	actor     actor.PID
	since     time.Time
	processed uint64
}

// inSameTurn reports whether the actor hasn't returned since.
func (s suspect) inSameTurn(sys *actor.System) (actor.ActorInfo, bool) {
	info, _ := sys.Info(s.actor)
	return info, info.Busy && info.Processed == s.processed
}

const (
	maxSuspects = 100
	// blockedAfter is how long an actor may take before the doctor mentions it.
	blockedAfter = 10 * time.Second
)

func (b *blocked) Deliver(event any, _ actor.PID) error {
	e, ok := event.(actor.SlowTurn)
	if !ok {
		return nil
	}
	info, ok := b.sys.Info(e.Actor)
	if !ok {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.all = slices.DeleteFunc(b.all, func(s suspect) bool { return s.actor == e.Actor })
	if len(b.all) < maxSuspects {
		b.all = append(b.all, suspect{e.Actor, b.sys.Clock().Now().Add(-e.For), info.Processed})
	}
	return nil
}

// paths returns the actors that are still in the turn that was too slow, and forgets the others.
func (b *blocked) paths(now time.Time) (all []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.all = slices.DeleteFunc(b.all, func(s suspect) bool {
		info, still := s.inSameTurn(b.sys)
		if !still {
			return true
		}
		if now.Sub(s.since) >= blockedAfter {
			all = append(all, info.Path)
		}
		return false
	})
	return all
}

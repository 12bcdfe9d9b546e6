package doctor

import (
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// blocked records the actors for which a slow turn was reported, so that the doctor can check later
// whether they are still stuck in that turn.
type blocked struct {
	sys *actor.System
	mu  sync.Mutex
	all []suspect // actors reported for a slow turn, oldest report first
}

// suspect is an actor that may be blocked, with its message count at the time when it was reported.
type suspect struct {
	actor     actor.PID
	since     time.Time
	processed uint64
}

// inSameTurn returns the actor's current statistics, and reports whether it is still busy and has
// processed no further message since s was recorded.
func (s suspect) inSameTurn(sys *actor.System) (actor.ActorInfo, bool) {
	info, _ := sys.Info(s.actor)
	return info, info.Busy && info.Processed == s.processed
}

const (
	maxSuspects = 100
	// blockedAfter is how long an actor may spend on one message before the doctor reports it as
	// blocked.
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

// paths returns the paths of the actors that have been in the same turn for at least blockedAfter.
// It removes the records of actors whose slow turn has finished.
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

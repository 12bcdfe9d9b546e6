package owner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/backpressure"
)

// Leave is the message that asks an actor to hand over all that it owns, because its node leaves
// the cluster. The actor keeps it in its [Leaves].
type Leave struct {
	answered actor.Latch // the hand-over is complete, or its time is up
	complete actor.Latch
	extended actor.Latch // the hand-over outlasts its phase, or was answered
}

// HandOver is the body of a stop task: it sends a [Leave] to an actor and waits for the outcome.
// If the hand-over isn't complete by then, stuck describes the work that is still running, or
// returns "" if there is none. Such work holds up the system's shutdown until it has ended,
// and so does a hand-over that [Leaves.Extend] has given more time.
func HandOver(ctx context.Context, sys *actor.System, to actor.PID, stuck func() string) error {
	l := &Leave{}
	if to.TryTell(l) != nil {
		return nil // an actor that has stopped owns nothing
	}
	if err := sys.Wait(ctx, &l.extended); err != nil || l.answered.IsOpen() {
		return l.holdIfStuck(sys, stuck, err)
	}
	over := &actor.Latch{}
	sys.HoldStop(over, "the messages of a hand-over are still on their way between nodes")
	l.answered.Notify(func() {
		sys.Executor().Go(func() {
			defer over.Open()
			_ = l.holdIfStuck(sys, stuck, nil) // the shutdown logs the hold
		})
	})
	return nil
}

// holdIfStuck ends the wait for a hand-over, which has returned err.
func (l *Leave) holdIfStuck(sys *actor.System, stuck func() string, err error) error {
	if l.complete.IsOpen() {
		return nil
	}
	if why := stuck(); why != "" {
		sys.HoldStop(&l.complete, why)
		return errors.Join(err, fmt.Errorf("%s: this node stays in the cluster until then", why))
	}
	return err
}

// Leaves are the requests that an actor hasn't completed yet. The zero value has none.
type Leaves struct {
	pending      []*Leave
	began, moved time.Time
}

// Add adds a request.
func (s *Leaves) Add(l *Leave) { s.pending = append(s.pending, l) }

// Moved records that the hand-over waits for messages that are moving between nodes.
func (s *Leaves) Moved(now time.Time) {
	if !s.MayExtend(now) {
		return
	}
	if s.moved = now; s.began.IsZero() {
		s.began = now
	}
}

// MayExtend reports whether a request is pending whose messages haven't moved for [backpressure.TransitMax] yet.
func (s *Leaves) MayExtend(now time.Time) bool {
	return len(s.pending) > 0 && (s.began.IsZero() || now.Sub(s.began) < backpressure.TransitMax)
}

// Extend is called when the time for the hand-over is up. That time, limit, starts anew whenever messages have
// moved. Extend returns how much of it is left; if any, the shutdown waits for Expire or Complete beyond its phase.
func (s *Leaves) Extend(now time.Time, limit time.Duration) time.Duration {
	if len(s.pending) == 0 || s.moved.IsZero() || now.Sub(s.moved) >= limit {
		return 0
	}
	for _, l := range s.pending {
		l.extended.Open()
	}
	return limit - now.Sub(s.moved)
}

// Expire reports that the time for the hand-over is up. The requests stay pending.
func (s *Leaves) Expire() {
	for _, l := range s.pending {
		l.answered.Open()
		l.extended.Open()
	}
}

// Complete reports that the actor owns nothing any more.
func (s *Leaves) Complete() {
	for _, l := range s.pending {
		l.complete.Open()
	}
	s.Expire()
	s.pending = nil
}

// Overrun says that a stop timeout doesn't fit into its shutdown phase, and gives the two fixes.
type Overrun struct {
	Max   time.Duration // the longest stop timeout that fits
	Phase time.Duration // the shortest phase timeout that the stop timeout fits into
}

// StopTimeout returns how long owned actors may take to stop in a hand-over. configured is 0 for the
// default. A fifth of the phase's timeout is reserved for the protocol and for stopping them by force.
func StopTimeout(configured, phase time.Duration) (time.Duration, *Overrun) {
	most := phase * 8 / 10
	if configured > most {
		return 0, &Overrun{Max: most, Phase: configured * 10 / 8}
	}
	return cmp.Or(configured, min(8*time.Second, most)), nil
}

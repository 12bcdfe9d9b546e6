package owner

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/transit"
)

// Leave is the message that asks an actor to hand over all that it owns, because its node leaves
// the cluster. The actor keeps it in its [Leaves].
type Leave struct {
	moves    atomic.Uint64 // see [Leaves.Moved]
	idle     actor.Latch   // none of the owned actors runs, and none will start
	complete actor.Latch
}

// Force is the message that follows a [Leave] whose hand-over has stalled or run out of time. The actor calls
// [Leaves.Force], and stops the owned actors without their remaining work.
type Force struct{}

// HandOver describes how a leaving node gives up what one of its actors owns.
type HandOver struct {
	Phase actor.Phase
	What  string // such as "the shards of cart"
	Owner actor.PID
	// Stuck describes the owned actors that don't return from Receive, or returns "" if there are none.
	Stuck func() string
}

// Owned actors have a twentieth of the phase's timeout for stopping by force.
const forceDivisor = 20

// Run is the body of a task of [transit.AddStopTask]. It sends a [Leave] to the owner, and waits while the hand-over moves.
// An owned actor that still runs after the [Force] holds up the shutdown until that actor has stopped.
func (h HandOver) Run(sys *actor.System) error {
	l := &Leave{}
	if h.Owner.TryTell(l) != nil {
		return nil // an actor that has stopped owns nothing
	}
	timeout := sys.PhaseTimeout(h.Phase)
	forceTime := timeout / forceDivisor
	transfer := transit.Transfer{What: "the hand-over of " + h.What, Done: &l.complete, Progress: l.moves.Load, Stall: timeout - 2*forceTime}
	outcome := transit.Await(context.Background(), sys, transfer)
	if outcome == transit.Done {
		return nil
	}
	movesBefore := l.moves.Load()
	h.Owner.Tell(Force{})
	_ = transit.Within(sys, transfer.What, forceTime, func(ctx context.Context) error {
		return sys.Wait(ctx, &l.complete)
	}) // only a running actor keeps the node in the cluster
	if l.idle.IsOpen() {
		if outcome == transit.Stalled && l.moves.Load() != movesBefore {
			transit.Await(context.Background(), sys, transfer) // an actor has stopped only now, and its remaining messages follow it
		}
		return nil
	}
	why := cmp.Or(h.Stuck(), "an actor of "+h.What+" hasn't stopped")
	over := &actor.Latch{}
	sys.HoldStop(over, why)
	l.idle.Notify(func() {
		sys.Executor().Go(func() {
			defer over.Open()
			transit.Await(context.Background(), sys, transfer) // the actor's remaining messages follow it
		})
	})
	return fmt.Errorf("%s: this node stays in the cluster until then", why)
}

// Leaves are the requests that an actor hasn't completed yet. The zero value has none.
type Leaves struct {
	pending []*Leave
	forced  bool
}

// Add adds a request.
func (s *Leaves) Add(l *Leave) { s.pending = append(s.pending, l) }

// Moved records that the hand-over has made progress, or waits for something that has a limit of its own.
func (s *Leaves) Moved() {
	for _, l := range s.pending {
		l.moves.Add(1)
	}
}

// Force records the message [Force].
func (s *Leaves) Force() { s.forced = true }

// Waiting reports whether a hand-over is pending that hasn't been forced.
func (s *Leaves) Waiting() bool { return len(s.pending) > 0 && !s.forced }

// NoteIdle reports that none of the owned actors runs. That counts only after [Leaves.Force], when none can start any more.
func (s *Leaves) NoteIdle() {
	if !s.forced {
		return
	}
	for _, l := range s.pending {
		l.idle.Open()
	}
}

// Complete reports that the actor owns nothing any more.
func (s *Leaves) Complete() {
	for _, l := range s.pending {
		l.idle.Open()
		l.complete.Open()
	}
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

package owner

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/stopping/transit"
)

// Leave is the message that asks an actor to hand over its shards or its singleton, because its
// node is leaving the cluster. The actor passes the message to [Leaves.Add].
type Leave struct {
	moves    atomic.Uint64 // progress counter of the hand-over, to detect a stall
	idle     actor.Latch   // opens once no owned actor is running or can start
	complete actor.Latch
}

// Force is the message that follows a [Leave] if the hand-over stalls or runs out of time. The
// receiving actor must call [Leaves.Force], and stop the actors that it owns without letting them
// finish their work.
type Force struct{}

// HandOver is a shutdown task that makes the actor Owner hand its shards or its singleton over to
// other nodes.
type HandOver struct {
	Phase actor.Phase
	What  string // description for logs, such as "the shards of cart"
	Owner actor.PID
	// Stuck describes the owned actors that don't return from Receive, or returns "" if there are none.
	Stuck func() string
	// Progress returns a counter of the progress that Owner doesn't report with [Leaves.Moved],
	// because it happens outside Owner's turns. It may be nil.
	Progress func() uint64
}

// forceDivisor sets the time allowed for stopping actors by force: the shutdown phase's timeout
// divided by this number.
const forceDivisor = 20

// Run performs the hand-over; call it from a task registered with [transit.AddStopTask]. It sends a
// [Leave] to h.Owner and waits as long as there is progress. If the hand-over stalls or runs out of
// time, Run sends [Force]. An owned actor that is still running after that blocks the shutdown
// until it stops.
func (h HandOver) Run(sys *actor.System) error {
	l := &Leave{}
	if h.Owner.TryTell(l) != nil {
		return nil // an actor that has stopped owns nothing
	}
	timeout := sys.PhaseTimeout(h.Phase)
	forceTime := timeout / forceDivisor
	transfer := transit.Transfer{What: "the hand-over of " + h.What, Done: &l.complete, Progress: l.moves.Load, Stall: timeout - 2*forceTime}
	if h.Progress != nil {
		transfer.Progress = func() uint64 { return l.moves.Load() + h.Progress() }
	}
	outcome := transit.Await(context.Background(), sys, transfer)
	if outcome == transit.Done {
		return nil
	}
	progressBefore := transfer.Progress()
	h.Owner.Tell(Force{})
	_ = transit.Within(sys, transfer.What, forceTime, func(ctx context.Context) error {
		return sys.Wait(ctx, &l.complete)
	}) // only a running actor keeps the node in the cluster
	if l.idle.IsOpen() {
		if outcome == transit.Stalled && transfer.Progress() != progressBefore {
			// An actor has only just stopped; wait while its messages are forwarded.
			transit.Await(context.Background(), sys, transfer)
		}
		return nil
	}
	why := cmp.Or(h.Stuck(), "an actor of "+h.What+" hasn't stopped")
	over := &actor.Latch{}
	sys.HoldStop(over, why)
	l.idle.Notify(func() {
		sys.Executor().Go(func() {
			defer over.Open()
			// Wait while the actor's remaining messages are forwarded.
			transit.Await(context.Background(), sys, transfer)
		})
	})
	return fmt.Errorf("%s: this node stays in the cluster until then", why)
}

// Leaves holds the [Leave] requests that an actor hasn't completed yet. The zero value is empty.
type Leaves struct {
	pending []*Leave
	forced  bool
}

// Add records l as a pending hand-over request.
func (s *Leaves) Add(l *Leave) { s.pending = append(s.pending, l) }

// Moved keeps the hand-over from being treated as stalled. Call it after progress, or while waiting
// for something that has its own timeout.
func (s *Leaves) Moved() {
	for _, l := range s.pending {
		l.moves.Add(1)
	}
}

// Force records that the actor has received a [Force] message.
func (s *Leaves) Force() { s.forced = true }

// Waiting reports whether a hand-over is pending that hasn't been forced.
func (s *Leaves) Waiting() bool { return len(s.pending) > 0 && !s.forced }

// NoteIdle tells the waiting shutdown that the entities or the singleton being handed over no
// longer run on this node. It has no effect before [Leaves.Force], because until then they could
// start again.
func (s *Leaves) NoteIdle() {
	if !s.forced {
		return
	}
	for _, l := range s.pending {
		l.idle.Open()
	}
}

// Complete finishes all pending [Leave] requests. Call it when the actor has handed everything
// over.
func (s *Leaves) Complete() {
	for _, l := range s.pending {
		l.idle.Open()
		l.complete.Open()
	}
	s.pending = nil
}

// Overrun reports that a configured stop timeout is too long for its shutdown phase. Its fields
// give the two possible fixes.
type Overrun struct {
	Max   time.Duration // longest stop timeout that fits into the shutdown phase
	Phase time.Duration // the shortest phase timeout that the stop timeout fits into
}

// StopTimeout returns how long owned actors may take to stop during a hand-over: configured, or a
// default if that is 0. phase is the timeout of the shutdown phase, a fifth of which is reserved
// for the protocol and for stopping actors by force. If configured exceeds the remainder,
// StopTimeout returns an [Overrun].
func StopTimeout(configured, phase time.Duration) (time.Duration, *Overrun) {
	most := phase * 8 / 10
	if configured > most {
		return 0, &Overrun{Max: most, Phase: configured * 10 / 8}
	}
	return cmp.Or(configured, min(8*time.Second, most)), nil
}

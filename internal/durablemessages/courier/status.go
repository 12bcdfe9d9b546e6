package courier

import (
	"fmt"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/durablemessages/courier/internal/core"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

const (
	// showEvery is the minimum interval between updates of the status that [Running] returns.
	showEvery = time.Second
	// maxCause limits the text of a receiver's error, in bytes.
	maxCause = 1 << 10
)

// report is a snapshot of a courier's statistics. It holds timestamps instead of ages, so that the
// ages are current whenever the report is read.
type report struct {
	core.Report    // the core's statistics, cut to ListMax stuck receivers
	senders        string
	lagMax         time.Duration
	stuckLanes     int
	stuckMessages  uint64
	deadLetters    uint64
	deadLettersErr error
}

// Running returns the status of the couriers that run on a system, sorted by name. It doesn't block.
func Running(sys *actor.System) (all []Status) {
	for _, r := range component.All[*report](sys) {
		all = append(all, r.status(sys))
	}
	return all
}

// show is a timer message that makes the dispatcher publish a new status for [Running].
type show struct{}

func (d *dispatcher) showSoon(ctx *actor.Context) {
	if !ctx.HasTimer(show{}) {
		ctx.AfterKey(show{}, max(d.shownAt.Add(showEvery).Sub(ctx.Now()), time.Millisecond), show{})
	}
}

func (d *dispatcher) show(ctx *actor.Context) {
	d.shown, d.shownAt = d.report(), ctx.Now()
	// If Put fails, Running merely omits this courier until the next update.
	_ = component.Put(ctx.System(), d.store.cfg.Senders, d.shown)
}

func (d *dispatcher) hide(ctx *actor.Context) {
	component.Remove[*report](ctx.System(), d.store.cfg.Senders)
}

func (d *dispatcher) report() *report {
	r := &report{senders: d.store.cfg.Senders, lagMax: d.store.cfg.LagMax, deadLetters: d.deadLetters}
	if d.core == nil { // the projection reports why the ledger can't be read
		return r
	}
	r.Report = d.core.Report()
	all := r.Stuck
	r.Stuck = nil
	for _, l := range all {
		if l.To == core.DeadLetters() {
			r.deadLettersErr = l.Cause
			continue
		}
		if l.Waiting+l.Parked == 0 { // no messages are known to wait for this receiver
			continue
		}
		r.stuckLanes++
		r.stuckMessages += l.Waiting + l.Parked
		if len(r.Stuck) < ListMax {
			r.Stuck = append(r.Stuck, l)
		}
	}
	return r
}

func (r *report) status(sys *actor.System) Status {
	now := sys.Clock().Now()
	s := Status{
		Senders: r.senders, Moving: r.Moving, Lag: age(now, r.MovingSince), StuckReceivers: r.stuckLanes, StuckMessages: r.stuckMessages,
		Decided: r.Decided - r.deadLetters, Retries: r.Retries, DeadLetters: r.deadLetters, LagMax: r.lagMax,
	}
	for _, l := range r.Stuck {
		one := Receiver{Address: l.To, Messages: l.Waiting + l.Parked, Parked: l.Parked, Age: age(now, l.Since), Failures: l.Failures}
		if l.Cause != nil {
			text := l.Cause.Error()
			one.Cause = strings.ToValidUTF8(text[:min(len(text), maxCause)], "")
		}
		s.Stuck, s.StuckFor = append(s.Stuck, one), max(s.StuckFor, one.Age)
	}
	for _, reader := range projection.Running(sys) {
		if reader.Name == Name(r.senders) {
			s.Lag, s.Trouble, s.Paused = max(s.Lag, reader.Status.Behind), reader.Status.Trouble, reader.Status.Paused
		}
	}
	switch {
	case strings.Contains(s.Trouble, persistence.ErrCorrupt.Error()):
		s.Trouble += "; if that event is a message and can't be restored, give it up with troupe projection skip " + Name(r.senders) + " ID SEQ"
	case r.SaveErr != nil:
		s.Trouble = fmt.Sprintf("the progress can't be saved: %v", r.SaveErr)
	case r.deadLettersErr != nil:
		s.Trouble = r.deadLettersErr.Error()
	case r.Full:
		s.Trouble = fmt.Sprintf("%d receivers are stuck, and a further one delays all messages; repair the receivers", maxListed)
	}
	return s
}

// age returns the time since an instant; 0 for the zero time.
func age(now, since time.Time) time.Duration {
	if since.IsZero() {
		return 0
	}
	return max(now.Sub(since), 0)
}

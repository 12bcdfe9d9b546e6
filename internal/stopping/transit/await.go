package transit

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/base/ending"
)

// Outcome reports why [Await] has returned.
type Outcome uint8

// The outcomes of [Await].
const (
	Done      Outcome = iota // the transfer is complete
	Stalled                  // the transfer has made no progress for Transfer.Stall
	OutOfTime                // the stop budget is exhausted, or the context is done
)

// Transfer describes a transfer of messages between nodes, for which a stopping node waits.
type Transfer struct {
	// What names the transfer in the error of [actor.System.Stop].
	What string
	// Done opens when the transfer is complete. It may be nil if IsDone is set.
	Done *actor.Latch
	// IsDone reports whether the transfer is complete. It is polled, and replaces Done if no event
	// signals the completion.
	IsDone func() bool
	// Progress returns a counter that changes whenever the transfer makes progress.
	Progress func() uint64
	// Stall is how long the transfer may make no progress before the wait is abandoned. A value
	// below the [Silence] of the current shutdown phase is raised to that. Default: the [DefaultStall]
	// of that phase.
	Stall time.Duration
	// StallIsSetting specifies that the user has configured Stall, so it applies even if it is
	// shorter than the failure detector's timeout.
	StallIsSetting bool
	// Finite specifies that later messages can't prolong the transfer, so the time limit [Max]
	// doesn't apply.
	Finite bool
	// CheckEvery is the time between two calls of IsDone and Progress. Default 100 ms.
	CheckEvery time.Duration
}

func (t Transfer) isDone() bool {
	return t.Done != nil && t.Done.IsOpen() || t.IsDone != nil && t.IsDone()
}

func (t Transfer) stallLimit(sys *actor.System) time.Duration {
	phase := actor.Phase(budgetOf(sys).Stage().Name)
	switch {
	case t.Stall == 0:
		return DefaultStall(sys, phase)
	case t.StallIsSetting:
		return t.Stall
	}
	return max(t.Stall, Silence(sys, phase))
}

// unstatedLimit returns the maximum duration of the wait if no stop budget is configured, or 0 for
// no limit. It allows Max for the transfer itself, plus a pause of stall both before and after.
func (t Transfer) unstatedLimit(stall time.Duration) time.Duration {
	if t.Finite {
		return 0
	}
	return Max + 2*stall
}

// Await waits during a shutdown until the transfer t is complete, stops making progress, or runs
// out of time. Time runs out when ctx is done or the stop budget is used up. A task that was added
// with [AddStopTask] has a ctx that is never cancelled, so it can wait longer than the timeout of
// its shutdown phase.
func Await(ctx context.Context, sys *actor.System, t Transfer) Outcome {
	if t.isDone() {
		return Done
	}
	var wake atomic.Pointer[actor.Latch] // opened to cut the current sleep short
	wake.Store(&actor.Latch{})
	if t.Done != nil {
		t.Done.Notify(func() { wake.Load().Open() })
	}
	b, stall := budgetOf(sys), t.stallLimit(sys)
	endWait := b.BeginWait()
	defer endWait()
	checkEvery := cmp.Or(t.CheckEvery, 100*time.Millisecond)
	began := sys.Clock().Now()
	seen, movedAt := t.Progress(), began
	for {
		pause := &actor.Latch{}
		// Store the latch before checking isDone, so that a completion in between still ends the
		// sleep.
		wake.Store(pause)
		now, progress := sys.Clock().Now(), t.Progress()
		if progress != seen {
			seen, movedAt = progress, now
		}
		untilStalled := stall - now.Sub(movedAt)
		switch {
		case t.isDone():
			return Done
		case untilStalled <= 0:
			return Stalled
		case ctx.Err() != nil:
			return OutOfTime
		case b.IsExhausted(now, began, t.unstatedLimit(stall)):
			b.NoteCutOff(t.What)
			return OutOfTime
		}
		sleep := min(checkEvery, untilStalled)
		_ = await.Wake(ctx, sys, pause, sleep) // the next iteration checks ctx
		// A process that doesn't run can make no progress, so that time is no evidence of a stall.
		// It still counts against the budget.
		movedAt = movedAt.Add(Overslept(sys.Clock().Now().Sub(now), sleep))
	}
}

// AwaitCall runs call, and waits like [Await] for a transfer that is complete when call returns; it
// sets t.Done itself. When the wait ends, it cancels the context of call and waits for call to
// return.
func AwaitCall(sys *actor.System, t Transfer, call func(context.Context)) Outcome {
	// An explicit deadline replaces the default ask timeout. That would be too short, because the
	// replies to the asks in call queue up behind the transfer.
	ctx := ending.WithDeadline(sys.Clock().Now().Add(Limit(sys) + 3*t.stallLimit(sys)))
	var returned actor.Latch
	sys.Executor().Go(func() {
		defer returned.Open()
		call(ctx)
	})
	t.Done = &returned
	outcome := Await(context.Background(), sys, t)
	ctx.End(context.DeadlineExceeded)
	sys.Executor().Wait(&returned)
	return outcome
}

package transit

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/local/await"
)

// Outcome says how a wait has ended.
type Outcome uint8

// The outcomes of [Await].
const (
	Done      Outcome = iota // the transfer is complete
	Stalled                  // nothing has moved for the transfer's stall limit
	OutOfTime                // the budget is exhausted, or the context has ended
)

// Transfer describes messages that are on their way.
type Transfer struct {
	// What names the transfer in the error of [actor.System.Stop].
	What string
	// Done opens when the transfer is complete. It may be nil if IsDone is set.
	Done *actor.Latch
	// IsDone is polled in place of Done, for a state that nothing announces.
	IsDone func() bool
	// Progress returns a number that changes while the transfer moves.
	Progress func() uint64
	// Stall is how long Progress may stand still. It is raised to the [Silence] of the current phase. Default: the
	// [Patience] of that phase.
	Stall time.Duration
	// StallIsSetting says that the user has chosen Stall, so Stall isn't raised.
	StallIsSetting bool
	// Finite says that later messages can't prolong the transfer, so [Max] doesn't apply.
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
		return Patience(sys, phase)
	case t.StallIsSetting:
		return t.Stall
	}
	return max(t.Stall, Silence(sys, phase))
}

// unstatedLimit returns how long the wait may take if no budget is stated, or 0 for no limit. The transfer may stand
// still before and after it moves for Max.
func (t Transfer) unstatedLimit(stall time.Duration) time.Duration {
	if t.Finite {
		return 0
	}
	return Max + 2*stall
}

// Await waits while a transfer moves. A task of [AddStopTask] passes a context without an end, so that the wait may
// outlast the phase.
func Await(ctx context.Context, sys *actor.System, t Transfer) Outcome {
	if t.isDone() {
		return Done
	}
	var wake atomic.Pointer[actor.Latch] // ends the current pause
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
		_ = await.Wake(ctx, sys, pause, min(checkEvery, untilStalled)) // the next round finds the reason
	}
}

// AwaitCall is [Await] for a transfer that is complete when call returns, so it sets t.Done. The context of call ends with
// the wait, and AwaitCall returns after call.
func AwaitCall(sys *actor.System, t Transfer, call func(context.Context)) Outcome {
	// The deadline frees the asks of call from the ask timeout: their answers come behind the transfer.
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

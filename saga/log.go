package saga

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/failure/clusterclass"
	"github.com/troupe-go/troupe/internal/ops/logging"
	"github.com/troupe-go/troupe/persistence"
)

// failureLine is a log entry about a failure of one saga.
type failureLine struct {
	level   slog.Level
	message string
	step    string
	attempt int // number of the failed attempt; 0 if no attempt failed
	cause   string
	stack   []byte
	waited  time.Duration // how long the saga has waited for a permit; 0 if that is irrelevant
}

const parkedMessage = "saga parked"

// log logs l, unless a saga of this type has recently logged the same cause for the same step.
// Parked sagas are always logged, because each needs an operator. Pass a nil ctx when calling from
// outside the actor's turn.
func (e *entity) log(ctx *actor.Context, l failureLine) {
	due, unlogged := true, 0
	if l.message != parkedMessage {
		due, unlogged = e.logged.Take(e.sys.Clock().Now(), l.message+"/"+l.step, e.id, l.cause)
	}
	if !due {
		return
	}
	to := e.sys.Log()
	if ctx != nil {
		to = ctx.Log()
	}
	line := to.WithLevel(actor.LevelFromSlog(l.level)).Str("saga", e.name).Str("id", e.id).Str("step", l.step)
	if l.attempt > 0 {
		line.Int("attempt", l.attempt)
	}
	if l.message == parkedMessage {
		line.Str("reason", l.cause)
	} else {
		line.Str("error", l.cause)
	}
	if l.waited > 0 {
		line.Str("waited", l.waited.String())
	}
	if l.stack != nil {
		line.Str(logging.StackField, string(l.stack))
	}
	if unlogged > 0 {
		line.Int("unlogged", unlogged)
	}
	line.Msg(l.message)
}

// logPanic logs the panic of the running attempt.
func (e *entity) logPanic(ctx *actor.Context, step string, attempt int, err error) {
	l := failureLine{level: slog.LevelError, message: "step has panicked", step: step, attempt: attempt, cause: fmt.Sprint(err)}
	if panicked, ok := errors.AsType[*actor.PanicError](err); ok {
		l.stack = panicked.Stack
	}
	e.log(ctx, l)
}

// logStoreFailure logs a warning that the saga couldn't write or remove its wake-up reminder or
// index entry in the reminder store.
func (e *entity) logStoreFailure(ctx *actor.Context, err error) {
	e.log(ctx, failureLine{level: slog.LevelWarn, step: e.step().Name, cause: fmt.Sprint(err),
		message: "the store of reminders fails; the saga stays in memory, and tries again"})
}

// logDeadlineAtLimit logs a warning that names [Step].LimitTimeout if the saga has reached its
// deadline while it waits for a permit or holds one. Both are symptoms of an overloaded limit.
func (e *entity) logDeadlineAtLimit(ctx *actor.Context, now time.Time) {
	// LimitTimeout wouldn't apply to a repetition. An attempt that has a cause is already cancelled.
	t := e.ticket
	if t == nil || t.Repeat || e.attempt != nil && e.attempt.cause != nil {
		return
	}
	e.log(ctx, failureLine{
		level: slog.LevelWarn, step: e.step().Name, cause: ErrDeadline.Error(), waited: earliest(t.grantedAt, now).Sub(t.since),
		message: "saga has reached its deadline at a step with a limit; if it has waited long for the permit, set or lower the step's LimitTimeout",
	})
}

// logFailures logs the failures among the events that the saga has just stored. before is the
// progress without these events.
func (e *entity) logFailures(ctx *actor.Context, before progress, events []event) {
	failureKind := e.failureKind
	e.failureKind = notFailed
	for _, ev := range events {
		if ev.Failure == nil {
			continue
		}
		l := failureLine{level: slog.LevelWarn, step: cmp.Or(ev.Step, before.step().Name), cause: ev.Failure.Text}
		if failureKind != notFailed || e.attempt != nil {
			l.attempt = before.failures + 1
		}
		switch {
		case ev.Kind == eventParked || ev.Kind == eventIncompatible:
			l.message = parkedMessage
		case ev.Kind == eventFailed:
			l.message = before.activity() + " has failed; trying again later"
		// A last step whose state couldn't be stored; entity.ended has logged it.
		case ev.Kind != eventAborted:
			continue
		case failureKind == refused:
			l.level, l.message = slog.LevelInfo, "step was refused; compensating the saga"
		case failureKind == notFailed && ev.Failure.isCancellation(e.sys.Registry()):
			l.level, l.message = slog.LevelInfo, "saga was cancelled; compensating the saga"
		default:
			l.message = "saga gives up; compensating the saga"
		}
		e.log(ctx, l)
	}
}

// activity returns the word that logs use for the saga's current work: "step", "compensation" or
// "final action".
func (p progress) activity() string {
	switch {
	case p.closing():
		return "final action"
	case p.reversed:
		return "compensation"
	}
	return "step"
}

func (f *failure) isCancellation(reg *codec.Registry) bool {
	return errors.Is(f.restore(reg), ErrCancelled)
}

// failureKind classifies the failure of an attempt, to choose the level and text of its log entry.
type failureKind uint8

const (
	notFailed failureKind = iota
	failed
	refused // rejected for a business reason, which is a normal outcome
)

// failureKindOf decides whether a failed attempt was a refusal for a business reason or a real
// failure. [Permanent] alone doesn't prove a refusal, because a step may wrap every error in it,
// including outages and programming errors.
func failureKindOf(r result) failureKind {
	faults := []error{persistence.ErrInvalid, codec.ErrUnregistered}
	isFault := func(fault error) bool { return errors.Is(r.err, fault) }
	if !r.final || !r.harmless || clusterclass.Of(r.err).Blameless() || slices.ContainsFunc(faults, isFault) {
		return failed
	}
	return refused
}

package saga

import (
	"cmp"
	"context"
	"fmt"

	"github.com/troupe-go/troupe/persistence"
)

// Name returns [Config].Name.
func (t *Type) Name() string { return t.name }

// Cancel makes the saga id compensate its steps. The recorded cause is [ErrCancelled] with the text
// reason. Cancel cancels the context of a running action, and returns once the cancellation is
// stored.
//
// If the saga has already failed or been cancelled, Cancel does nothing. If it has completed, or
// only its final action remains, Cancel returns [ErrStatus].
//
// If the saga's last step has no compensation, Cancel waits for a running attempt of it, and the saga
// completes if that attempt succeeds. If the step may have taken effect, the saga makes no further
// attempt and is parked, and Cancel returns [ErrStatus], however often it is called. An operator then
// decides; see [Type.Compensate].
func (t *Type) Cancel(ctx context.Context, id, reason string) error {
	_, err := t.ask(ctx, id, request{Op: opCancel, Text: cmp.Or(reason[:min(len(reason), maxFailureText)], "no reason given")})
	return t.wrap("cancel", id, err)
}

// Retry resumes a parked saga at its current step, and resets the step's count of failed attempts.
// After the saga's deadline, a last step that may have taken effect gets one more attempt. Retry
// returns [ErrStatus] if the saga isn't parked.
func (t *Type) Retry(ctx context.Context, id string) error { return t.unpark(ctx, id, opRetry, "") }

// Skip resumes a parked saga without running its current step. Use it if you have performed the
// compensation by other means, know that the last step has taken effect, or can do without a step
// that the running release lacks. A skipped action doesn't change the state, and is never
// compensated. Skip returns [ErrStatus] if the saga isn't parked. Calling it twice may skip two
// steps; [Type.SkipStep] is safe to repeat.
func (t *Type) Skip(ctx context.Context, id string) error { return t.unpark(ctx, id, opSkip, "") }

// SkipStep is like [Type.Skip], but returns [ErrStatus] unless the saga is parked at the named
// step. In a loop, the name must include the visit's number, as in [Info].Step, so that a repeated
// call can't skip another visit of the step.
func (t *Type) SkipStep(ctx context.Context, id, step string) error {
	if step == "" {
		return t.wrap(string(opSkip), id, fmt.Errorf("%w: the name of the step is empty", persistence.ErrInvalid))
	}
	return t.unpark(ctx, id, opSkip, step)
}

// Compensate makes a parked saga compensate its steps, with the cause [ErrCancelled]. Unlike
// [Type.Cancel], it does so even if the last step has no compensation and may have taken effect. Call
// it once you know that the step had no effect and can no longer have one, or have undone it yourself.
//
// It returns [ErrStatus] if the saga isn't parked, or is parked at a compensation or its final action.
func (t *Type) Compensate(ctx context.Context, id string) error {
	return t.unpark(ctx, id, opCompensate, "")
}

// unpark applies op to the parked saga id. If step isn't empty, it must name the step at which the
// saga is parked. The request identifies the event that parked the saga, so a duplicate of the
// request has no effect if the saga is parked again later.
func (t *Type) unpark(ctx context.Context, id string, op operation, step string) error {
	p, err := t.read(ctx, id, nil)
	if err == nil {
		err = p.refuseUnless(p.status() == Parked)
	}
	if err == nil && op == opSkip && p.undecided() { // before the name is compared, for the better error
		err = errBetweenSteps
	}
	if err == nil && op == opCompensate && !p.abortable() {
		err = errNothingToAbort
	}
	if err == nil && step != "" && step != p.label() {
		err = fmt.Errorf("%w: the saga is parked at the step %q, not at %.80q", ErrStatus, p.label(), step)
	}
	if err == nil {
		_, err = t.ask(ctx, id, request{Op: op, Parked: p.parkedVersion})
	}
	return t.wrap(string(op), id, err)
}

// Delete deletes the events of a saga that is completed or compensated; for others the error is
// [ErrStatus]. The journal keeps the id and the fact of the deletion, so the id never starts
// another saga.
func (t *Type) Delete(ctx context.Context, id string) error {
	_, err := t.ask(ctx, id, request{Op: opDelete})
	return t.wrap("delete", id, err)
}

// Stats holds the statistics of one saga type. Parked covers the whole cluster, and all other
// fields cover only this node.
type Stats struct {
	// Started, Completed and Compensated count sagas since the node's start.
	Started, Completed, Compensated uint64
	// FailedAttempts counts the attempts of actions and compensations that have failed.
	FailedAttempts uint64
	// Failing is how many sagas are retrying a step that has failed three times in a row, up to 10,000.
	Failing int
	// LastFailure gives the step and the error of the latest failed attempt among the sagas counted
	// in Failing. It is empty if Failing is 0.
	LastFailure string
	// InMemory is how many sagas are in memory now.
	InMemory int
	// Queued is how many attempts are waiting because of [Config].MaxConcurrentSteps.
	Queued int
	// Overdue is how many attempts are still running 10 s after their timeout. A saga can't
	// continue until its attempt returns.
	Overdue int
	// Parked is how many sagas are parked in the whole cluster, up to 10,000. It is counted every 10 s.
	Parked int
}

// Stats returns the current statistics of the saga type. It doesn't block.
func (t *Type) Stats() Stats {
	c := &t.counts
	failing, last := t.failing.count(t.sys.Clock().Now())
	return Stats{
		Failing: failing, LastFailure: last, Queued: t.limiter.queued(),
		Started: c.started.Load(), Completed: c.completed.Load(), Compensated: c.compensated.Load(), FailedAttempts: c.failures.Load(),
		InMemory: t.local.count(), Overdue: int(c.overdue.Load()), Parked: int(c.parked.Load()),
	}
}

// Err returns the error that keeps this node from using [Config].Reminders, or nil if that store
// works. During such an outage, idle sagas stay in memory, sleeping sagas wake late, and
// [Stats].Parked is outdated. Err doesn't block.
func (t *Type) Err() error {
	if err := t.indexErr.Load(); err != nil && *err != nil {
		return fmt.Errorf("the index of the sagas %q: %w", t.name, *err)
	}
	return t.reminders.Err()
}

package saga

import (
	"cmp"
	"context"
	"fmt"

	"github.com/troupe-go/troupe/persistence"
)

// Name returns [Config].Name.
func (t *Type) Name() string { return t.name }

// Cancel makes a saga compensate its steps, with [ErrCancelled] and the reason as the cause. It ends the context
// of a running action, and returns when the cancellation is stored. For a saga that has failed or was cancelled
// before, it does nothing. For one that has completed or has only its final action left, the error is [ErrStatus]. While a last step without a compensation
// is running, Cancel waits for the attempt: if the attempt succeeds, the saga completes.
func (t *Type) Cancel(ctx context.Context, id, reason string) error {
	_, err := t.ask(ctx, id, request{Op: opCancel, Text: cmp.Or(reason[:min(len(reason), maxFailureText)], "no reason given")})
	return t.wrap("cancel", id, err)
}

// Retry resumes a parked saga at its present step, with all attempts. If the saga isn't parked, the error is
// [ErrStatus].
func (t *Type) Retry(ctx context.Context, id string) error { return t.unpark(ctx, id, opRetry, "") }

// Skip resumes a parked saga after its present step, for an operator who has carried out the compensation by
// other means, or who does without a step that the release lacks. A skipped action is never compensated. If the
// saga isn't parked, the error is [ErrStatus]. A second call may skip the next step; [Type.SkipStep] is idempotent.
func (t *Type) Skip(ctx context.Context, id string) error { return t.unpark(ctx, id, opSkip, "") }

// SkipStep is [Type.Skip] for a saga that is parked at the named step. At another step the error is [ErrStatus].
// In a loop the name includes the visit, as in [Info].Step, so that a second call can't skip another visit of the step.
func (t *Type) SkipStep(ctx context.Context, id, step string) error {
	if step == "" {
		return t.wrap(string(opSkip), id, fmt.Errorf("%w: the name of the step is empty", persistence.ErrInvalid))
	}
	return t.unpark(ctx, id, opSkip, step)
}

// unpark names the parking in its request, so that a repetition can't end the next one.
func (t *Type) unpark(ctx context.Context, id string, op operation, step string) error {
	p, err := t.read(ctx, id, nil)
	if err == nil {
		err = p.refuseUnless(p.status() == Parked)
	}
	if err == nil && op == opSkip && p.undecided() { // before the name is compared, for the better error
		err = errBetweenSteps
	}
	if err == nil && step != "" && step != p.label() {
		err = fmt.Errorf("%w: the saga is parked at the step %q, not at %.80q", ErrStatus, p.label(), step)
	}
	if err == nil {
		_, err = t.ask(ctx, id, request{Op: op, Parked: p.parkedVersion})
	}
	return t.wrap(string(op), id, err)
}

// Delete deletes the events of a saga that is completed or compensated; for others the error is [ErrStatus].
// The journal keeps the id and the fact of the deletion, so the id never starts another saga.
func (t *Type) Delete(ctx context.Context, id string) error {
	_, err := t.ask(ctx, id, request{Op: opDelete})
	return t.wrap("delete", id, err)
}

// Stats has the figures of one type of sagas. All but Parked are those of one node.
type Stats struct {
	// Started, Completed and Compensated count sagas since the node's start.
	Started, Completed, Compensated uint64
	// FailedAttempts counts the attempts of actions and compensations that have failed.
	FailedAttempts uint64
	// Failing is how many sagas are retrying a step that has failed three times in a row, up to 10,000.
	Failing int
	// LastFailure has the step and the error of the latest attempt of such a saga; empty if Failing is 0.
	LastFailure string
	// InMemory is how many sagas are in memory now.
	InMemory int
	// Queued is how many attempts are waiting because of [Config].MaxConcurrentSteps.
	Queued int
	// Overdue is how many attempts are still running 10 s after their timeout. Their sagas wait for them.
	Overdue int
	// Parked is how many sagas are parked in the whole cluster, up to 10,000. It is counted every 10 s.
	Parked int
}

// Stats returns the current figures. It doesn't block.
func (t *Type) Stats() Stats {
	c := &t.counts
	failing, last := t.failing.count(t.sys.Clock().Now())
	return Stats{
		Failing: failing, LastFailure: last, Queued: t.limiter.queued(),
		Started: c.started.Load(), Completed: c.completed.Load(), Compensated: c.compensated.Load(), FailedAttempts: c.failures.Load(),
		InMemory: t.local.count(), Overdue: int(c.overdue.Load()), Parked: int(c.parked.Load()),
	}
}

// Err returns why this node can't use [Config].Reminders, or nil. Meanwhile sagas stay in memory, those that
// sleep wake late, and [Stats].Parked is outdated. Err doesn't block.
func (t *Type) Err() error {
	if err := t.indexErr.Load(); err != nil && *err != nil {
		return fmt.Errorf("the index of the sagas %q: %w", t.name, *err)
	}
	return t.reminders.Err()
}

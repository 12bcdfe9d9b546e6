package saga

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// Status is the stage of its life cycle that a saga is in.
type Status string

// The statuses of a saga. Completed and Compensated are final.
const (
	Running      Status = "running"      // the saga is running an action, or waiting to retry one
	Waiting      Status = "waiting"      // the saga is sleeping, or waiting for a signal or a permit
	Compensating Status = "compensating" // the saga failed or was cancelled, and is undoing its steps
	// Parked means that the saga can't proceed: a compensation, the final action or the choice of
	// the next step has failed, the last step has no compensation and may have taken effect, or the
	// running release is incompatible with the saga.
	Parked      Status = "parked"
	Completed   Status = "completed"   // all steps are done
	Compensated Status = "compensated" // all steps that may have had an effect are undone
)

func (s Status) finished() bool { return s == Completed || s == Compensated }

// Info describes a saga. Times that don't apply are zero.
type Info struct {
	// ID is the id of the saga.
	ID string
	// Status is the saga's current status.
	Status Status
	// Step is the name of the current step. It is empty if the saga is finished, or is parked
	// between two steps. If the saga is parked at the second or a later visit of a step, the
	// visit's number is appended, as in "review:2".
	Step string
	// Failures is how many attempts of the current action or compensation have failed.
	Failures int
	// Error is the error of the current step's latest failed attempt, or the reason why the saga is
	// parked. In a completed saga, it is empty unless Wait returns [ErrResultLost].
	Error string
	// Incompatible reports that the saga is parked because the running release of the application
	// can't continue it.
	Incompatible bool
	// InDoubt reports that the saga is parked, and its last step has no compensation and may have
	// taken effect. Neither the deadline nor [Type.Cancel] compensates it, but [Type.Compensate] does.
	InDoubt bool
	// Cause is why the saga is or was compensated.
	Cause string
	// Started and Updated are the times of the first and the last event.
	Started, Updated time.Time
	// Wake is when the saga's current sleep, wait for a signal or retry backoff ends.
	Wake time.Time
	// Deadline is when the saga gives up, unless it has completed.
	Deadline time.Time
	// Limit is the name of the [Limit] whose permit the saga waits for, if any. Its status is then
	// Waiting, or Compensating if it was aborted.
	Limit string
}

// Details is the full description of a saga, including its state and history, as returned by
// [Type.Inspect].
type Details struct {
	Info
	// Steps are the names of the steps with which the saga began.
	Steps []string
	// Path lists the last 200 steps that a branching saga has visited, oldest first, followed by
	// its final action. From the second visit of a step on, the visit's number is appended, as in
	// "review:2". Path is empty for a linear saga, which simply follows Steps.
	Path []string
	// State is the saga's complete stored state. It isn't redacted, even if the state's type has an
	// Inspect method.
	State json.RawMessage
	// History holds the saga's last 200 events, oldest first.
	History []Event
}

// Event is one entry in a saga's history.
type Event struct {
	// Time is when the event happened.
	Time time.Time
	// Kind is started, waiting, signalled, done, failed, aborted, reversed, compensated, parked,
	// incompatible, resumed or skipped; in a branching saga also entered, timed-out or ended. A step
	// with a [Limit] adds queued and granted, and [All] adds branch-done.
	Kind string
	// Step is the name of the step concerned, if there is one. The result of a branch has the form
	// "step.branch".
	Step string
	// Error is the text of the error that the event records, if any.
	Error string
}

const historyMax = 200

// Inspect returns the details of a saga, or [ErrNotFound]. It reads the journal, and doesn't wake
// the saga.
func (t *Type) Inspect(ctx context.Context, id string) (Details, error) {
	var history []Event
	p, err := t.read(ctx, id, func(e event) {
		if !e.Mirror && e.Kind != eventBranchesBegun {
			history = append(history[max(0, len(history)+1-historyMax):], Event{e.At, e.shownKind(), e.shownStep(), e.Failure.text()})
		}
	})
	if err != nil {
		return Details{}, t.wrap("inspect", id, err)
	}
	d := Details{Info: p.info(id), State: p.state, History: history}
	steps := p.plan
	if p.path != nil {
		steps, d.Path = p.path.Steps, p.path.labels(historyMax)
	}
	for _, s := range steps {
		d.Steps = append(d.Steps, s.Name)
	}
	return d, nil
}

func (p progress) info(id string) Info {
	i := Info{
		ID: id, Status: p.status(), Step: p.step().Name, Failures: p.failures, Error: p.failure.text(), Incompatible: p.parking == eventIncompatible,
		InDoubt: p.parkedInDoubt(), Cause: p.cause.text(), Started: p.started, Updated: p.updated, Deadline: p.deadline,
	}
	if p.unstored != nil && p.failure == nil {
		i.Error = resultLost(p.unstored).Error()
	}
	if p.awaitsPermit() {
		i.Limit = p.ticket.Limit
	}
	if p.parking == "" {
		i.Wake = p.until
	} else {
		i.Step = p.label()
	}
	return i
}

// readDeadline returns the deadline that can still abort the saga id, or zero if there is none.
func (t *Type) readDeadline(ctx context.Context, id string) (time.Time, error) {
	p, err := t.read(ctx, id, nil)
	if errors.Is(err, ErrNotFound) || errors.Is(err, persistence.ErrCorrupt) {
		return time.Time{}, nil // the store works, so other sagas can still be read
	}
	return p.activeDeadline(), err
}

// read replays the events of the saga id from the journal, and returns the resulting progress. If
// visit isn't nil, it is called for each event.
func (t *Type) read(ctx context.Context, id string, visit func(event)) (p progress, err error) {
	if err := checkID(id); err != nil {
		return p, err
	}
	ctx, end := t.limited(ctx, storeTimeout)
	defer end()
	var records uint64 // bookkeeping records of durable messages, which lie between the saga's events
	for stored, err := range t.journal.Replay(ctx, t.persistenceID(id), 1, persistence.SeqMax) {
		if err != nil {
			return progress{}, err
		}
		if stored.Name == persistence.DeletedName {
			return progress{}, errDeleted
		}
		if stored.Name == journals.HandledName {
			records++
			continue
		}
		value, err := t.sys.Registry().Decode(t.sys.Scope(), stored.Name, stored.Payload)
		e, ok := value.(event)
		if err == nil && (!ok || stored.Seq != uint64(p.version)+records+1) {
			err = fmt.Errorf("it is a %s, and %d events of the saga precede it", stored.Name, p.version)
		}
		if err != nil {
			return progress{}, fmt.Errorf("%w: event %d: %w", persistence.ErrCorrupt, stored.Seq, err)
		}
		p = p.evolve(e)
		if visit != nil {
			visit(e)
		}
	}
	if !p.exists() {
		return p, ErrNotFound
	}
	return p, nil
}

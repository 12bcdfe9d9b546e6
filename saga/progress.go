package saga

import (
	"maps"
	"slices"
	"time"
)

// progress is the state that results from applying a saga's events. It is immutable, and doesn't
// depend on the steps that the running release defines. The zero value is a saga that hasn't begun.
type progress struct {
	version int       // number of events that the saga has stored
	plan    []planned // the steps of a linear saga; nil if it is branching
	path    *path     // steps and visits of a branching saga; nil if it is linear
	state   []byte    // the application's state, as JSON
	// signals holds the values that a linear saga has received, by signal name. A value becomes nil
	// once its step has consumed it.
	signals map[string][]byte
	results *branchResult  // the parallel branches that have succeeded
	begun   *begunBranches // the parallel branches that may have run

	// omittable names the fields of the application's state that were tagged omitempty or omitzero
	// when the saga began.
	omittable []string

	started, updated, deadline time.Time

	expires time.Time // when the finished saga may be deleted; zero if it ended without Config.KeepFor, or under release 0.3
	// paused is set if the saga has ever waited, backed off or been parked, and so may have stored
	// a reminder.
	paused   bool
	lastWake time.Time // the end of the latest wait or backoff

	// at is the index of a linear saga's current step. It is len(plan) once the saga has completed,
	// and -1 once it is compensated. In a branching saga, at is a counter that grows whenever a
	// visit begins or ends.
	at       int
	cause    *failure // why the saga was aborted; nil if it wasn't
	reversed bool     // the saga has begun to run its compensations

	// unstored is why the last step's changes to the state couldn't be stored, or nil.
	unstored *failure
	// needsOperator is set from that failure until the saga is parked. An operator then decides
	// whether the final action may run with the outdated state.
	needsOperator bool

	// waiting is set if the current step has begun to sleep or to wait for a signal. The fields
	// below also describe only the current step.
	waiting  bool
	until    time.Time // when the current step's wait or retry backoff ends
	failures int       // number of failed attempts of the current step
	failure  *failure  // error of the last attempt, or why the saga is parked
	parking  eventKind // kind of the event that parked the saga; "" if not parked
	parkedAt time.Time
	ticket   *ticket // the request for the permit of the next or the running attempt, or nil
	// hadTicket is set if the step has taken a ticket, so that no attempt can have run without one since.
	hadTicket     bool
	parkedVersion int  // the number of the event that has parked the saga
	inDoubt       bool // the events show that the current action may have taken effect
}

// evolve returns the progress after the event e. It never modifies maps or slices that p shares
// with its copies.
func (p progress) evolve(e event) progress {
	p = p.apply(e)
	switch {
	case (e.Kind == eventDone || e.Kind == pathDone) && e.Failure != nil:
		p.unstored, p.needsOperator = e.Failure, true
	case e.Kind == eventParked:
		p.needsOperator = false
	}
	p.paused = p.paused || p.waiting || p.parking != "" || !p.until.IsZero() || p.ticket != nil
	if !p.until.IsZero() {
		p.lastWake = p.until
	}
	if p.status().finished() && e.Until != nil {
		p.expires = e.until()
	}
	return p
}

func (p progress) apply(e event) progress {
	if e.Ticket != nil {
		return p.applyTicket(e)
	}
	if e.Branch != nil || e.Begun != nil || p.results != nil {
		p = p.withBranches(e)
	}
	if p.path != nil || e.Kind == eventStarted && e.Route != nil {
		return p.applyBranching(e)
	}
	return p.applyLinear(e)
}

// applyLinear returns the progress of a linear saga after the event e.
func (p progress) applyLinear(e event) progress {
	p.version++
	p.updated = e.At
	if e.JSON != nil && e.Kind != eventSignalled {
		p.state = e.JSON
	}
	switch e.Kind {
	case eventStarted:
		p.plan, p.omittable, p.started, p.deadline = e.Plan, e.Omittable, e.At, e.until()
	case eventSignalled:
		p = p.withSignal(e.Step, e.JSON)
	case eventDone:
		if p.step().Kind == kindSignal {
			p = p.withSignal(e.Step, nil)
		}
		p = p.moveTo(p.at + 1)
	case eventReversed:
		p.reversed = true
		if e.InDoubt {
			return p.moveTo(p.at)
		}
		p = p.moveTo(p.at - 1)
	case eventCompensated:
		p = p.moveTo(p.at - 1)
	case eventSkipped:
		if p.reversed {
			return p.moveTo(p.at - 1)
		}
		p.plan = slices.Clone(p.plan)
		p.plan[p.at].Compensates = false
		p = p.moveTo(p.at + 1)
	default:
		p = p.note(e)
	}
	return p
}

// note applies an event that doesn't move the saga to another step, such as a failed attempt.
func (p progress) note(e event) progress {
	switch e.Kind {
	case eventWaiting:
		p.waiting, p.until = true, e.until()
	case eventFailed:
		p.failures, p.failure, p.until, p.inDoubt = p.failures+1, e.Failure, e.until(), true
		p.ticket = nil
	case eventAborted:
		p.cause, p.parking = e.Failure, ""
	case eventParked:
		p.failures++
		fallthrough
	case eventIncompatible:
		p.parking, p.parkedAt, p.failure, p.inDoubt = e.Kind, e.At, e.Failure, e.InDoubt
		p.parkedVersion, p.ticket = p.version, nil
	case eventResumed:
		p.parking, p.failures, p.failure, p.ticket, p.hadTicket = "", 0, nil, nil, false
		if !p.waiting {
			p.until = time.Time{}
		}
	}
	return p
}

// endsWith reports whether applying events to p would leave the saga Completed or Compensated.
func (p progress) endsWith(events []event) bool {
	for _, e := range events {
		p = p.apply(e)
	}
	return p.status().finished()
}

func (p progress) withSignal(name string, value []byte) progress {
	signals := make(map[string][]byte, len(p.signals)+1)
	maps.Copy(signals, p.signals)
	signals[name], p.signals = value, signals
	return p
}

// moveTo makes p.plan[at] the current step. During compensation, it skips backwards over steps that
// have nothing to undo.
func (p progress) moveTo(at int) progress {
	for p.reversed && at >= 0 && (at >= len(p.plan) || !p.plan[at].Compensates) {
		at--
	}
	return p.fresh(at)
}

// fresh returns a copy of p with the given position (progress.at), and with all per-step fields,
// such as the count of failures, reset.
func (p progress) fresh(at int) progress {
	p.at, p.waiting, p.until, p.failures, p.failure, p.parking, p.inDoubt = at, false, time.Time{}, 0, nil, "", false
	p.ticket, p.hadTicket = nil, false
	return p
}

func (p progress) exists() bool { return p.version > 0 }

// step returns the current step, or the zero one between steps and after the end.
func (p progress) step() planned {
	if p.path != nil && p.path.current != nil {
		return p.path.current.planned
	}
	if p.at < 0 || p.at >= len(p.plan) {
		return planned{}
	}
	return p.plan[p.at]
}

// label returns the name of the current step, which in a loop includes the visit; see [visit.label].
func (p progress) label() string {
	if p.path != nil && p.path.current != nil {
		return p.path.current.label()
	}
	return p.step().Name
}

// status returns the status, or "" if the saga hasn't begun.
func (p progress) status() Status {
	switch {
	case !p.exists():
		return ""
	case p.path != nil && p.path.ended:
		return p.endStatus()
	case p.at < 0:
		return Compensated
	case p.parking != "":
		return Parked
	case p.cause != nil:
		return Compensating
	case p.path == nil && p.at >= len(p.plan):
		return Completed
	case p.waiting || p.awaitsPermit():
		return Waiting
	}
	return Running
}

// abortable reports whether a cancellation or deadline can still abort the saga: it has neither
// failed nor finished its steps.
func (p progress) abortable() bool {
	if p.path != nil {
		return p.cause == nil && !p.path.closing
	}
	return p.exists() && p.cause == nil && p.at < len(p.plan)
}

// atLastIrreversible reports whether the saga is at its last step, and that step has no
// compensation. If such a step succeeds, the saga must complete. In a branching saga, any step that
// may turn out to be the last one counts.
func (p progress) atLastIrreversible() bool {
	if q := p.path; q != nil {
		return p.abortable() && q.current != nil && !q.current.Compensates && q.mayEndAfter(q.current.planned)
	}
	return p.abortable() && p.at == len(p.plan)-1 && !p.step().Compensates
}

// mustComplete reports whether the current step has no compensation and is certain to be the saga's
// last step, regardless of the saga's state.
func (p progress) mustComplete() bool {
	return p.atLastIrreversible() && (p.path == nil || p.path.mustEndAfter(p.step()))
}

// atLastAction is like [progress.atLastIrreversible], but excludes a sleep and a wait for a signal,
// which have no effect outside the saga.
func (p progress) atLastAction() bool { return p.atLastIrreversible() && !p.step().Kind.waits() }

// lastActionMayStand reports whether compensating the saga now could leave the effect of its last
// action behind. The saga must then be parked instead. inDoubt specifies whether the current step's
// action may have had an effect.
func (p progress) lastActionMayStand(inDoubt bool) bool {
	if !p.undecided() {
		return inDoubt && p.atLastAction()
	}
	// The latest step has succeeded, and it is unknown whether another one follows.
	v := p.path.last
	return p.abortable() && v != nil && !v.Compensates && !v.Kind.waits() && p.path.mayEndAfter(v.planned)
}

// parkedInDoubt reports whether the saga is parked, for whatever reason, while its last action may
// stand. Only [Type.Compensate] can abort such a saga.
func (p progress) parkedInDoubt() bool { return p.parking != "" && p.lastActionMayStand(p.inDoubt) }

// resumedInDoubt reports whether the saga is to repeat a last action that may have taken effect, and
// has no failed attempt on record, as after [Type.Retry].
func (p progress) resumedInDoubt() bool {
	return p.parking == "" && p.failures == 0 && p.inDoubt && p.atLastAction()
}

// mayHaveCompleted reports whether the saga is at an irreversible last action, and an attempt of
// that action could have started before the deadline. That attempt may have succeeded on a node
// that then failed to store the result.
func (p progress) mayHaveCompleted() bool {
	since, attempted := p.updated, p.parking == ""
	if p.path != nil {
		since = p.path.entered
	}
	inTime := since.Before(p.deadline)
	// The events of a permit or a branch may be stored after the deadline, but only for a step that
	// has begun before it.
	if p.ticket != nil {
		inTime, attempted = true, p.ticket.granted || p.ticket.Repeat
	} else if p.branchResults() != nil {
		inTime = true
	}
	return p.atLastAction() && attempted && inTime && p.until.Before(p.deadline)
}

// signalled reports whether the signal that the current step awaits has arrived.
func (p progress) signalled() bool {
	_, ok := p.signal()
	return ok
}

// signal returns the value of the signal that the current step awaits. ok is false if it hasn't
// arrived.
func (p progress) signal() (value []byte, ok bool) {
	if p.path == nil {
		value, ok = p.signals[p.step().Name]
	} else if values := p.path.inbox.values(p.step().Name); len(values) > 0 {
		value, ok = values[0], true
	}
	return value, ok
}

// settled reports whether [Sagas.Wait] can return, because the saga is finished or is parked after
// a failure.
func (p progress) settled() bool { return p.status().finished() || p.parking == eventParked }

// wake returns the next time at which the saga must wake up by itself: the end of its wait or
// backoff, or its deadline. It returns zero if there is none.
func (p progress) wake() (at time.Time) {
	if p.parking == "" {
		at = p.until
	}
	return earliest(at, p.activeDeadline())
}

// activeDeadline returns the saga's deadline, or zero if there is none that can still abort the saga.
func (p progress) activeDeadline() time.Time {
	if !p.abortable() || p.parkedInDoubt() {
		return time.Time{}
	}
	return p.deadline
}

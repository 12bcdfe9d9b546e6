package saga

import (
	"maps"
	"slices"
	"time"
)

// progress is what the events of a saga add up to. It is a pure value, and doesn't depend on the steps
// of the running release. The zero progress belongs to a saga that hasn't begun.
type progress struct {
	version int               // the number of events
	plan    []planned         // of a linear saga
	path    *path             // of a branching saga
	state   []byte            // JSON
	signals map[string][]byte // by name; nil for one that was applied

	omittable []string // see [event].Omittable

	started, updated, deadline time.Time

	expires  time.Time // when the finished saga may be deleted; zero if it ended without Config.KeepFor, or under release 0.3
	paused   bool      // a wait, a backoff or a parking has begun, for which a reminder may have been stored
	lastWake time.Time // the end of the latest wait or backoff

	at       int      // index of the current step; len(plan) or -1 after the end. A branching saga counts its moves here
	cause    *failure // why the saga won't complete
	reversed bool     // the current step is to be compensated

	// Of the current step:
	waiting       bool      // its wait has begun
	until         time.Time // the end of its wait or backoff
	failures      int       // attempts
	failure       *failure  // of the last attempt, or the reason for parking
	parking       eventKind // eventParked, eventIncompatible or none
	parkedAt      time.Time
	parkedVersion int  // the number of the event that has parked the saga
	inDoubt       bool // an attempt of its action may have had an effect, as far as the events say
}

// evolve returns the progress after an event. It doesn't change what p shares with its copies.
func (p progress) evolve(e event) progress {
	p = p.apply(e)
	p.paused = p.paused || p.waiting || p.parking != "" || !p.until.IsZero()
	if !p.until.IsZero() {
		p.lastWake = p.until
	}
	if p.status().finished() && e.Until != nil {
		p.expires = e.until()
	}
	return p
}

func (p progress) apply(e event) progress {
	if p.path != nil || e.Kind == eventStarted && e.Route != nil {
		return p.follow(e)
	}
	return p.applyLinear(e)
}

// applyLinear must keep the meaning that events have in release 0.5.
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

// note applies an event with which the saga stays at its step.
func (p progress) note(e event) progress {
	switch e.Kind {
	case eventWaiting:
		p.waiting, p.until = true, e.until()
	case eventFailed:
		p.failures, p.failure, p.until, p.inDoubt = p.failures+1, e.Failure, e.until(), true
	case eventAborted:
		p.cause, p.parking = e.Failure, ""
	case eventParked:
		p.failures++
		fallthrough
	case eventIncompatible:
		p.parking, p.parkedAt, p.failure, p.inDoubt = e.Kind, e.At, e.Failure, e.InDoubt
		p.parkedVersion = p.version
	case eventResumed:
		p.parking, p.failures, p.failure = "", 0, nil
		if !p.waiting {
			p.until = time.Time{}
		}
	}
	return p
}

// endsWith reports whether the saga is finished after events.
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

// moveTo makes a step the current one. In the reverse direction it passes steps without a compensation.
func (p progress) moveTo(at int) progress {
	for p.reversed && at >= 0 && (at >= len(p.plan) || !p.plan[at].Compensates) {
		at--
	}
	return p.fresh(at)
}

// fresh forgets what has happened at the current step.
func (p progress) fresh(at int) progress {
	p.at, p.waiting, p.until, p.failures, p.failure, p.parking, p.inDoubt = at, false, time.Time{}, 0, nil, "", false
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
	case p.waiting:
		return Waiting
	}
	return Running
}

// abortable reports whether the saga is still on its way forward.
func (p progress) abortable() bool {
	if p.path != nil {
		return p.cause == nil && !p.path.closing
	}
	return p.exists() && p.cause == nil && p.at < len(p.plan)
}

// atLastIrreversible reports whether the saga is at a last step without a compensation. If that step succeeds, the saga
// must complete. In a branching saga, that is every such step that may turn out to be the last.
func (p progress) atLastIrreversible() bool {
	if q := p.path; q != nil {
		return p.abortable() && q.current != nil && !q.current.Compensates && q.mayEndAfter(q.current.planned)
	}
	return p.abortable() && p.at == len(p.plan)-1 && !p.step().Compensates
}

// mustComplete reports whether the saga is at a step without a compensation that is the last, whatever the state is.
func (p progress) mustComplete() bool {
	return p.atLastIrreversible() && (p.path == nil || p.path.mustEndAfter(p.step()))
}

// mayHaveCompleted reports whether an attempt of a last action that can't be undone was due before the deadline. The attempt may have
// succeeded on a node that couldn't store the result.
func (p progress) mayHaveCompleted() bool {
	since, attempted := p.updated, p.parking == ""
	if p.path != nil { // release 0.5 may have parked the saga meanwhile
		since, attempted = p.path.entered, attempted || p.inDoubt
	}
	return p.atLastIrreversible() && p.step().Kind == kindAction && attempted && since.Before(p.deadline) && p.until.Before(p.deadline)
}

// signalled reports whether the current step waits for a signal that has come.
func (p progress) signalled() bool {
	_, ok := p.signal()
	return ok
}

// signal returns the value of the signal for the current step, if it has come.
func (p progress) signal() (value []byte, ok bool) {
	if p.path == nil {
		value, ok = p.signals[p.step().Name]
	} else if values := p.path.inbox.values(p.step().Name); len(values) > 0 {
		value, ok = values[0], true
	}
	return value, ok
}

// settled reports whether [Sagas.Wait] has a result.
func (p progress) settled() bool { return p.status().finished() || p.parking == eventParked }

// wake returns when the saga next has something to do without a request, or the zero time.
func (p progress) wake() (at time.Time) {
	if p.parking == "" {
		at = p.until
	}
	if p.abortable() {
		at = earliest(at, p.deadline)
	}
	return at
}

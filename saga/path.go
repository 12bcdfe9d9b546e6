package saga

import (
	"slices"
	"strconv"
	"time"
)

// path is the part of [progress] that only a branching saga has. Such a saga alternates between
// visiting a step and being "undecided", until an event records the next step or the end. Because
// each choice is stored, a recovery never evaluates If or Choose for it again.
type path struct {
	route
	last *visit // the latest visit; nil before the first
	// current is the visit that is being run or compensated, or the final action. It is nil between
	// visits.
	current *visit
	entered time.Time // when the latest visit began
	closing bool      // the outcome is fixed, and only the final action remains
	ended   bool
	inbox   inbox
}

// visit is one execution of a step in a branching saga. Visits form an immutable linked list, which
// copies of a path share.
type visit struct {
	planned
	number   int // 1 for a step's first visit, and so on; 0 for the final action
	timedOut bool
	previous *visit
}

// label returns the visit's name in idempotency keys and in [Details].Path: the step's name, with a
// suffix such as ":2" from the second visit on.
func (v *visit) label() string {
	if v.number < 2 {
		return v.Name
	}
	return v.Name + ":" + strconv.Itoa(v.number)
}

// toUndo returns v if it has a compensation, and otherwise the latest earlier visit that has one,
// or nil.
func (v *visit) toUndo() *visit {
	for v != nil && !v.Compensates {
		v = v.previous
	}
	return v
}

// visits returns how often the saga has visited a step.
func (q *path) visits(step string) int {
	for v := q.last; v != nil; v = v.previous {
		if v.Name == step {
			return v.number
		}
	}
	return 0
}

// labels returns the names of the saga's latest visits and of its final action, if that has begun,
// oldest first. The parameter most limits their number.
func (q *path) labels(most int) (labels []string) {
	if q.closing && q.Final != "" {
		labels = append(labels, q.Final)
	}
	for v := q.last; v != nil && len(labels) < most; v = v.previous {
		labels = append(labels, v.label())
	}
	slices.Reverse(labels)
	return labels
}

// mayEndAfter reports whether s could be the last step that the saga runs.
func (q *path) mayEndAfter(s planned) bool {
	if s.Chooses || s.Next == End {
		return true
	}
	from := indexOf(q.Steps, s.Name) + 1
	if s.Next != "" {
		from = max(0, indexOf(q.Steps, s.Next))
	}
	return !slices.ContainsFunc(q.Steps[from:], func(later planned) bool { return !later.Conditional })
}

// mustEndAfter reports whether s is always the saga's last step, regardless of the saga's state.
func (q *path) mustEndAfter(s planned) bool {
	return !s.Chooses && (s.Next == End || s.Next == "" && indexOf(q.Steps, s.Name) == len(q.Steps)-1)
}

// mayReach reports whether the saga is at q.Steps[index], or may still visit that step.
func (q *path) mayReach(index int) bool {
	if q.last == nil || q.current != nil && q.current.Name == q.Steps[index].Name {
		return true
	}
	return q.mayLead(q.last.planned, index)
}

// mayRepeat reports whether the named step may be part of a loop.
func (q *route) mayRepeat(name string) bool {
	index := indexOf(q.Steps, name)
	return index >= 0 && q.mayLead(q.Steps[index], index)
}

// mayLead reports whether a saga can go on from the given step to q.Steps[index], directly or
// through other steps. A step with Choose is assumed to lead to every step.
func (q *route) mayLead(from planned, index int) bool {
	reached := make([]bool, len(q.Steps))
	for open := q.successors(from); len(open) > 0; open = open[1:] {
		i := open[0]
		if i < 0 || i >= len(q.Steps) || reached[i] {
			continue
		}
		reached[i] = true
		if i == index || q.Steps[i].Chooses {
			return true
		}
		open = append(open, q.successors(q.Steps[i])...)
		if q.Steps[i].Conditional {
			open = append(open, i+1)
		}
	}
	return from.Chooses
}

// successors returns the indexes of the steps that can directly follow s, ignoring Choose. An index
// that is out of range stands for the saga's end, or for no successor.
func (q *route) successors(s planned) []int {
	next := indexOf(q.Steps, s.Name) + 1
	if s.Next != "" {
		next = indexOf(q.Steps, s.Next)
	}
	return []int{next, indexOf(q.Steps, s.OnTimeout)}
}

// applyBranching returns the progress of a branching saga after the event e.
func (p progress) applyBranching(e event) progress {
	var q path
	if p.path != nil {
		q = *p.path
	}
	p.path = &q
	p.version++
	if e.Mirror || q.ended {
		return p
	}
	p.updated = e.At
	if e.JSON != nil && (e.Kind == eventStarted || e.Kind.ofPath()) {
		p.state = e.JSON
	}
	switch e.Kind {
	case eventStarted:
		q.route, p.omittable, p.started = *e.Route, e.Omittable, e.At
		p.deadline = event{Until: q.Deadline}.until()
	case pathSignalled:
		q.inbox = q.inbox.with(sentSignal{e.Step, e.Signal}, e.Token)
	case eventSignalled: // stored by release 0.5, which didn't recognise a repetition
		if l := (sentSignal{e.Step, e.JSON}); !p.repeatsValue(l) {
			q.inbox = q.inbox.with(l, "")
		}
	case eventAborted:
		if p.abortable() {
			p = p.note(e)
		}
	case eventParked, eventIncompatible:
		e.InDoubt = !e.Certain // the events that release 0.5 has stored are never certain
		p = p.note(e)
	case eventWaiting, eventFailed, eventResumed:
		p = p.note(e)
	case eventSkipped: // stored by release 0.5, where only a failed step could be skipped
		if p.parking != eventParked || q.current == nil {
			return p.note(event{Kind: eventResumed})
		}
		p = p.move(event{Kind: pathSkipped})
	case eventReversed, pathReversed:
		if p.cause != nil && !p.reversed {
			p.reversed = true
			p = p.move(event{Kind: pathReversed, InDoubt: e.InDoubt || isGuard(e.Step)})
		}
	case pathEntered, pathDone, pathTimedOut, pathCompensated, pathSkipped, pathEnded:
		p = p.move(e)
	}
	return p
}

// move applies an event that begins or ends a visit. It modifies p.path in place, so the caller
// must have copied the path.
func (p progress) move(e event) progress {
	q := p.path
	from := q.current
	q.current = nil
	switch {
	case e.Kind == pathEnded:
		q.closing, q.ended = true, true
	case e.Kind == pathEntered && e.Visit == 0:
		q.closing, q.current = true, &visit{planned: planned{Name: e.Step}}
	case e.Kind == pathEntered:
		if e.Route != nil {
			q.Steps = e.Route.Steps
		}
		step := planned{Name: e.Step}
		if i := indexOf(q.Steps, e.Step); i >= 0 {
			step = q.Steps[i]
		}
		q.last = &visit{planned: step, number: e.Visit, previous: q.last}
		q.current, q.entered = q.last, e.At
	case e.Kind == pathReversed && from != nil && !e.InDoubt:
		q.current = from.previous.toUndo()
	case e.Kind == pathReversed:
		q.current = q.last.toUndo()
	case q.closing || from == nil:
	case p.reversed:
		q.current = from.previous.toUndo()
	default:
		left := *from
		left.timedOut = e.Kind == pathTimedOut
		left.Compensates = left.Compensates && e.Kind != pathSkipped
		q.last = &left
		if left.Kind == kindSignal {
			q.inbox = q.inbox.without(left.Name)
		}
	}
	return p.fresh(p.at + 1)
}

// undecided reports whether a branching saga is between two visits, and has yet to choose what
// follows.
func (p progress) undecided() bool {
	return p.path != nil && !p.path.ended && p.path.current == nil && (p.cause == nil || p.reversed)
}

// closing reports whether a branching saga has finished its steps or compensations, so that at most
// its final action remains.
func (p progress) closing() bool { return p.path != nil && p.path.closing }

// undoing reports whether the saga runs the compensation of the current step.
func (p progress) undoing() bool { return p.reversed && !p.closing() }

// endStatus returns the final status, Completed or Compensated, of a saga that has finished its
// steps or compensations.
func (p progress) endStatus() Status {
	if p.cause != nil {
		return Compensated
	}
	return Completed
}

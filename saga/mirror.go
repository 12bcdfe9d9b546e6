package saga

import (
	"fmt"
	"strings"
	"time"
)

// Release 0.5 must be able to recover a branching saga without running, ending or compensating it. It ignores events of unknown
// kinds, so all events that move along the path have such kinds. The plan that it sees has three guards, which are steps that no
// program has, so it parks the saga. The plan also has the saga's signals, so that it stores them.
//
// The saga rests at the middle guard, from where neither a cancellation nor one skip reaches an end. Mirror events, which later
// releases ignore, keep the old release's status equal to the true one. Otherwise its nodes would remove the saga from the index,
// and would park a saga that has ended.

const (
	guards    = 3
	homeGuard = 1
	// guardPrefix begins the names of the guards, which the old release shows to operators.
	guardPrefix = "(needs Troupe 0.6, don't skip) "
)

func isGuard(step string) bool { return strings.HasPrefix(step, guardPrefix) }

// guardPlan returns the plan that release 0.5 sees in place of steps.
func guardPlan(steps []planned) (plan []planned) {
	for i := range guards {
		plan = append(plan, planned{Name: fmt.Sprint(guardPrefix, i), Compensates: true})
	}
	for _, s := range steps {
		if s.Kind == kindSignal {
			plan = append(plan, planned{Name: s.Name, Kind: kindSignal})
		}
	}
	return plan
}

// disguise returns the form in which a branching saga stores an event.
func disguise(e event) event {
	switch e.Kind {
	case eventStarted:
		r := *e.Route
		r.Deadline, e.Until = e.Until, nil // the old release can't tell whether the deadline still applies
		e.Route, e.Plan = &r, guardPlan(r.Steps)
	case eventParked, eventIncompatible:
		e.Certain, e.InDoubt = !e.InDoubt, true
	case eventDone, eventReversed, eventCompensated, eventSkipped:
		e.Kind = pathPrefix + e.Kind
	}
	return e
}

// mirror returns the next event that brings the view of release 0.5 closer to the truth, unless none is needed.
func (p progress) mirror() (_ event, needed bool) {
	old, status := p.path.old, p.status()
	e := event{Mirror: true, Step: old.step().Name}
	switch {
	case status == Compensated:
		e.Kind = eventCompensated
		return e, old.at >= 0
	case status == Completed:
		e.Kind = eventDone
		return e, old.at < len(old.plan) && !old.reversed
	case old.at < homeGuard && !old.reversed, old.waiting && !p.waiting:
		e.Kind = eventDone
	case old.at > homeGuard:
		e.Kind = eventCompensated
	case old.parking != "" && p.parking == "":
		e.Kind = eventResumed
	case p.waiting && !old.waiting:
		e.Kind, e.Until = eventWaiting, optional(p.until)
	case p.waiting && !old.signalled(): // so the old release looks for the step, instead of letting the wait time out
		e.Kind = eventSignalled
	}
	return e, e.Kind != ""
}

// extend returns what a branching saga stores for events: their disguises, the decisions that become due, and the mirror events.
func (p progress) extend(events []event, now time.Time, decide func(progress) []event) (stored []event) {
	add := func(e event) {
		e.At = now
		stored, p = append(stored, e), p.apply(e)
	}
	for len(events) > 0 {
		add(disguise(events[0]))
		events = events[1:]
		for e, needed := p.mirror(); needed; e, needed = p.mirror() {
			add(e)
		}
		if len(events) == 0 && p.undecided() && p.parking == "" {
			events = decide(p)
		}
	}
	return stored
}

package saga

import (
	"fmt"
	"strings"
	"time"
)

// Troupe 0.5 knows only linear sagas. It must be able to recover a branching saga without running,
// finishing or compensating it. Because it ignores events of unknown kinds, all events that move a
// branching saga between steps have new kinds. In place of the real steps, release 0.5 sees three
// "guards": placeholder steps that no application defines, so that it parks the saga. It also sees
// the saga's Await steps, so that it still stores signals.
//
// For release 0.5, the saga stays at the middle guard, homeGuard, from which neither a cancellation
// nor a single skip can finish it. Extra "mirror" events, which later releases ignore, keep the
// status that release 0.5 computes equal to the real one. Otherwise its nodes would remove the saga
// from the index, or park a finished saga.

const (
	guards    = 3
	homeGuard = 1
	// guardPrefix starts the names of the placeholder steps that release 0.5 sees in a branching
	// saga. That release shows the names to operators, hence the wording.
	guardPrefix = "(needs Troupe 0.6, don't skip) "
)

func isGuard(step string) bool { return strings.HasPrefix(step, guardPrefix) }

// guardPlan returns a substitute list of steps to store for a branching saga. A node of Troupe 0.5,
// which can't run branching sagas, reads this list if it recovers the saga during a rolling update
// or after a rollback. The list begins with placeholder steps that no application defines, which
// make that node park the saga. The saga's Await steps follow, so that the node still stores
// signals for them.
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

// branchingForm converts e to the form in which a branching saga stores it, so that release 0.5
// doesn't misinterpret the event.
func branchingForm(e event) event {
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

// mirror returns the next compatibility event to store for a branching saga; needed is false if no
// further one is required. During a rolling update or after a rollback, a node of release 0.5 may
// recover the saga. That release ignores the events that move a branching saga between steps, so it
// needs these extra events to compute the right status.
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

// extend expands events into the full list that a branching saga stores in one write. It converts
// each event with branchingForm. It adds the compatibility events that let a node of release 0.5
// compute the saga's status, for example after a rollback. If the saga is then between two steps,
// extend calls decide to choose the next step, and adds the resulting events too.
func (p progress) extend(events []event, now time.Time, decide func(progress) []event) (stored []event) {
	add := func(e event) {
		e.At = now
		stored, p = append(stored, e), p.apply(e)
	}
	for len(events) > 0 {
		add(branchingForm(events[0]))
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

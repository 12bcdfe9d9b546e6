package saga

import (
	"fmt"
	"strings"
	"time"
)

// The stored form of a branching saga dates from a time when a cluster could contain nodes of Troupe
// 0.5, which knew only linear sagas. All events that move a branching saga between steps have kinds of
// their own. In place of the real steps, the first event lists three "guards", placeholder steps that
// no application defines, and then the saga's Await steps.
//
// Releases up to 0.10 also store "mirror" events, which moved a saga through those guards for the
// benefit of release 0.5. This release skips them in a history, and stores none. It must still store
// the guards, because release 0.10 computes its mirror events from them.

const (
	guards = 3
	// guardPrefix starts the names of the placeholder steps of a branching saga. The text is stored, so
	// it must not change.
	guardPrefix = "(needs Troupe 0.6, don't skip) "
)

func isGuard(step string) bool { return strings.HasPrefix(step, guardPrefix) }

// guardPlan returns the substitute list of steps to store for a branching saga.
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

// branchingForm converts e to the form in which a branching saga stores it.
func branchingForm(e event) event {
	switch e.Kind {
	case eventStarted:
		r := *e.Route
		r.Deadline, e.Until = e.Until, nil
		e.Route, e.Plan = &r, guardPlan(r.Steps)
	case eventParked, eventIncompatible:
		e.Certain, e.InDoubt = !e.InDoubt, true
	case eventDone, eventReversed, eventCompensated, eventSkipped:
		e.Kind = pathPrefix + e.Kind
	}
	return e
}

// extend expands events into the full list that a branching saga stores in one write. It converts
// each event with branchingForm. If the saga is then between two steps, extend calls decide to
// choose the next step, and adds the resulting events too.
func (p progress) extend(events []event, now time.Time, decide func(progress) []event) (stored []event) {
	for len(events) > 0 {
		e := branchingForm(events[0])
		e.At = now
		stored, p, events = append(stored, e), p.apply(e), events[1:]
		if len(events) == 0 && p.undecided() && p.parking == "" {
			events = decide(p)
		}
	}
	return stored
}

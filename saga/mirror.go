package saga

import (
	"strings"
	"time"
)

// The stored form of a branching saga dates from a time when a cluster could contain nodes of Troupe
// 0.5, which knew only linear sagas. All events that move a branching saga between steps therefore have
// kinds of their own.
//
// Older histories have two more features for the benefit of that release. Up to 0.11, the first event
// lists three "guards", placeholder steps that no application defines. Up to 0.10, "mirror" events move
// the saga through those guards. This release skips both in a history, and stores neither.

// guardPrefix starts the names of the guards. The text is stored, so it must not change.
const guardPrefix = "(needs Troupe 0.6, don't skip) "

func isGuard(step string) bool { return strings.HasPrefix(step, guardPrefix) }

// branchingForm converts e to the form in which a branching saga stores it.
func branchingForm(e event) event {
	switch e.Kind {
	case eventStarted:
		r := *e.Route
		r.Deadline, e.Until = e.Until, nil
		e.Route, e.Plan = &r, nil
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

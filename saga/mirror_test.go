package saga

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// guardPlan returns the substitute list of steps that releases up to 0.11 store for a branching saga.
func guardPlan(steps []planned) (plan []planned) {
	for i := range 3 {
		plan = append(plan, planned{Name: fmt.Sprint(guardPrefix, i), Compensates: true})
	}
	for _, s := range steps {
		if s.Kind == kindSignal {
			plan = append(plan, planned{Name: s.Name, Kind: kindSignal})
		}
	}
	return plan
}

// storeMirrors stores the mirror events that release 0.10 adds after each event.
func (w *walk) storeMirrors() {
	for range 100 {
		e, needed := w.mirror()
		if !needed {
			return
		}
		w.record(e)
	}
	panic("release 0.10 would store mirror events for ever")
}

// mirror is a copy of the function with which release 0.10 chooses its next mirror event.
func (w *walk) mirror() (_ event, needed bool) {
	const homeGuard = 1
	p := w.progress
	old, status := w.old, p.status()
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

// onOldRelease stores what a node of release 0.5 stored when it recovered the saga and got requests.
func (w *walk) onOldRelease(t *testing.T, requests ...operation) {
	doubt := w.old.parking == "" || w.old.inDoubt
	store := func(e event) {
		before := w.old
		e.Step = before.step().Name
		w.record(e)
		doubt = doubt && w.old.at == before.at
	}
	for _, op := range append([]operation{opWait}, requests...) {
		switch old := w.old; {
		case op == opCancel && old.abortable():
			store(abortion(doubt)[0])
		case op == opRetry && old.parking != "":
			store(event{Kind: eventResumed})
		case op == opSkip && old.parking != "":
			store(event{Kind: eventSkipped})
		}
		if old := w.old; old.cause != nil && !old.reversed && !old.settled() {
			store(abortion(doubt)[1])
		}
		old := w.old
		require.True(t, isGuard(old.step().Name), "release 0.5 has left the guards")
		require.True(t, !old.waiting || old.signalled(), "release 0.5 would end the wait")
		require.Zero(t, old.deadline)
		if old.parking == "" {
			store(event{Kind: eventIncompatible, InDoubt: doubt})
		}
	}
}

// randomEvents returns events that the running release may store next.
func (w *walk) randomEvents(r *rand.Rand) []event {
	switch n := r.IntN(12); {
	case w.parking == eventParked && n < 6:
		return []event{{Kind: eventSkipped}}
	case w.parking != "":
		return []event{{Kind: eventResumed}}
	case n == 0 && w.abortable():
		return abortion(r.IntN(2) == 0)
	case n < 3 && !w.abortable():
		return []event{{Kind: eventParked}}
	case w.step().Kind != kindAction && !w.waiting:
		return []event{{Kind: eventWaiting}}
	case n < 5 && !w.waiting:
		return []event{{Kind: eventFailed}}
	case w.undoing():
		return []event{{Kind: eventCompensated}}
	}
	return []event{{Kind: eventDone}}
}

// Stored histories may have events of release 0.5 between those of later releases.
func TestStoredEventsOfRelease05LeaveThePathAlone(t *testing.T) {
	deadline := time.Unix(100, 0)
	steps := []planned{{Name: "a", Compensates: true}, {Name: "nap", Kind: kindSleep}, {Name: "wait", Kind: kindSignal}, {Name: "b", Compensates: true, Chooses: true}}
	for seed := range uint64(1000) {
		r := rand.New(rand.NewPCG(seed, 0))
		w := beginWalk(true, route{Steps: steps, Final: []string{"", "z"}[seed%2], Deadline: &deadline}, "", "a", "")
		skips, faithful := 1, true
		for !w.status().finished() {
			if r.IntN(6) == 0 {
				requests := []operation{opCancel, opRetry, opWait, opWait, opSkip}[:4+skips]
				r.Shuffle(len(requests), func(i, j int) { requests[i], requests[j] = requests[j], requests[i] })
				requests = requests[:r.IntN(4)]
				before := w.progress
				w.onOldRelease(t, requests...)
				if slices.Contains(requests, opSkip) {
					skips = 0
				}
				require.Equal(t, before.path.last, w.path.last, "seed %d", seed)
				require.Equal(t, before.cause != nil || before.abortable() && slices.Contains(requests, opCancel), w.cause != nil, "seed %d", seed)
				faithful = faithful && (w.cause == nil) == (w.old.cause == nil) // the old release can't refuse a cancellation during the final action
			}
			w.store(w.randomEvents(r)...)
			if faithful {
				require.Equal(t, w.status(), w.old.status(), "seed %d", seed)
			}
		}
		require.Equal(t, deadline, w.deadline)
	}
}

// A history that releases 0.10 and 0.11 have stored in turns has mirror events in only some places.
func TestStoredMirrorEventsLeaveThePathAlone(t *testing.T) {
	steps := []planned{{Name: "a", Compensates: true}, {Name: "nap", Kind: kindSleep}, {Name: "wait", Kind: kindSignal}, {Name: "b", Compensates: true, Chooses: true}}
	for seed := range uint64(1000) {
		r := rand.New(rand.NewPCG(seed, 0))
		begun := route{Steps: steps, Final: []string{"", "z"}[seed%2]}
		mixed, plain := beginWalk(r.IntN(2) == 0, begun, "", "a", ""), newWalk(begun, "", "a", "")
		for !plain.status().finished() {
			if r.IntN(4) == 0 { // an update or a rollback
				mixed.mirrors = !mixed.mirrors
			}
			events := plain.randomEvents(r)
			mixed.store(events...)
			plain.store(events...)
			require.Equal(t, plain.path, mixed.path, "seed %d", seed)
			require.Equal(t, plain.status(), mixed.status(), "seed %d", seed)
			require.Equal(t, plain.waiting, mixed.waiting, "seed %d", seed)
		}
	}
}

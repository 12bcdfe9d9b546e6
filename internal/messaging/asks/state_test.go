package asks

import (
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

var first, restarted, second = HandlerOf(7, 0), HandlerOf(7, 1), HandlerOf(8, 0)

// history is a state, together with the real effects of its request.
type history struct {
	State
	effects [3]uint8 // handlings without a release by each of the two actors and elsewhere; at most 2
}

func (h history) step(e Event, by Handler) history {
	own := &h.effects[by>>actorShift-first>>actorShift]
	switch e {
	case Handle:
		*own = min(*own+1, 2)
	case Release:
		*own = max(*own, 1) - 1
	case HandleInRef, HandleRemotely:
		h.effects[2] = 1
	}
	h.State = h.Step(e, by)
	return h
}

func TestEveryEventKeepsTheInvariantsInEveryState(t *testing.T) {
	seen, holders := map[history]bool{{}: true}, map[Location]bool{}
	for open := []history{{}}; len(open) > 0; open = open[1:] {
		before := open[0]
		holders[before.Location()] = true
		var record Record
		record.word.Store(uint64(before.State))
		record.MarkAnswered()
		require.Equal(t, before.Step(Answer, Nobody), record.Load(), "MarkAnswered must equal the event Answer")
		for e := range events {
			for _, by := range []Handler{first, restarted, second} {
				after := before.step(e, by)
				if broken := brokenInvariant(before, e, after); broken != "" {
					t.Fatalf("%s: event %d of %x leads from %x to %x", broken, e, by, before, after)
				}
				if !seen[after] {
					seen[after] = true
					open = append(open, after)
				}
			}
		}
	}
	require.Equal(t, []Location{InTransit, Queued, Held, Lent, Untracked}, slices.Sorted(maps.Keys(holders)))
}

func brokenInvariant(before history, e Event, after history) string {
	was, tracked := before.Location(), after.Location() != Untracked
	switch {
	case after.effects != [3]uint8{} && !after.IsHandled():
		return "an effect is denied"
	case tracked && (e == Enqueue && was == Queued || (e == Enqueue || e == Buffer) && was == Lent):
		return "a copy is tracked"
	case tracked && was == Untracked, before.IsAnswered() && !after.IsAnswered():
		return "a final fact is revoked"
	case after.EndsWith(first) && (!tracked || after.EndsWith(second) || after.EndsWith(restarted)):
		return "there are two holders"
	}
	return ""
}

func TestAnAsksEventsDetermineItsLocationAndWhetherAFailureEndsIt(t *testing.T) {
	for name, c := range map[string]struct {
		byFirst, bySecond []Event
		location          Location
		handled, ends     bool // ends: a failure of the second actor ends the ask
	}{
		"queued":              {byFirst: []Event{Enqueue}, location: Queued},
		"requeued":            {byFirst: []Event{Enqueue, Dequeue, Enqueue}, location: Queued},
		"stashed":             {byFirst: []Event{Enqueue, Handle, Release, Buffer}, location: InTransit},
		"not converted":       {bySecond: []Event{Enqueue, Convert}, location: Held, ends: true},
		"routed and refused":  {[]Event{Handle, Release, Resend, Enqueue}, []Event{Handle, Release}, Held, false, true},
		"forwarded, refused":  {[]Event{Handle, Resend, Enqueue}, []Event{Handle, Release}, Held, true, true},
		"forwarded and kept":  {[]Event{Handle, Resend, Enqueue, Postpone}, []Event{Handle}, Untracked, true, false},
		"resent by another":   {[]Event{Handle}, []Event{Resend}, Untracked, true, false},
		"broadcast":           {[]Event{Enqueue, Enqueue}, []Event{Handle}, Untracked, true, false},
		"forwarded from afar": {[]Event{HandleRemotely, Enqueue}, []Event{Handle}, Held, true, false},
		"abandoned":           {nil, []Event{Handle, Lend, Fail, Abandon}, InTransit, true, false},
	} {
		var s State
		for _, e := range c.byFirst {
			s = s.Step(e, first)
		}
		for _, e := range c.bySecond {
			s = s.Step(e, second)
		}
		require.Equal(t, []any{c.location, c.handled, c.ends}, []any{s.Location(), s.IsHandled(), s.EndsWith(second)}, name)
	}
}

func TestAFailureIsDueOnceAfterAllForwarders(t *testing.T) {
	var r Record
	concurrent := []Event{Fail}
	for range 7 {
		r.Apply(BeginForward, Nobody)
		concurrent = append(concurrent, EndForward)
	}
	require.Equal(t, Untracked, r.Load().Step(BeginForward, Nobody).Location(), "an eighth forwarder can't be counted")
	var all sync.WaitGroup
	due := make(chan State, len(concurrent))
	for _, e := range concurrent {
		all.Go(func() {
			_, after := r.Apply(e, Nobody)
			if after.IsFailureDue() {
				due <- after
			}
		})
	}
	all.Wait()
	require.Len(t, due, 1)
	require.Zero(t, (<-due).Forwarders())
}

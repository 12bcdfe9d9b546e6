package saving

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// changesMax bounds the search. Three changes suffice for one that is saved, one in flight and one waiting.
const changesMax = 3

// world is a State with all that surrounds it. Only the effects of the State change the other fields.
type world struct {
	State
	facts Facts // the settings of the type

	timer, queued bool
	call          Effects // Load, Save or 0
	callHas       uint64
	asleep        bool   // whether the shard waits for a Wake
	stored        uint64 // the latest change that the store has confirmed
	copied        uint64 // the latest change that a second node has confirmed
	waiting       uint8  // bit n is set while outputs wait for change n
	revealed      uint64 // the latest change that an output has revealed
}

type move struct {
	event Event
	facts Facts
}

var epoch = time.Unix(0, 0)

// moves lists all that can happen next.
func (w world) moves() (all []move) {
	add := func(events ...Event) {
		for _, e := range events {
			all = append(all, move{e, w.facts})
		}
	}
	with := func(e Event, change func(*Facts)) {
		add(e)
		change(&all[len(all)-1].facts)
	}
	if w.IsRunning() {
		add(Passivated, Moved)
		if w.Latest() < changesMax {
			add(Changed)
		}
	} else {
		add(Open, Evicted, MoveCancelled)
		with(Open, func(f *Facts) { f.Requested = true })
	}
	add(Parked, Released)
	with(Released, func(f *Facts) { f.IsLast = true })
	if w.HasVersion() {
		for change := w.copied; change <= w.Latest(); change++ {
			with(Awaited, func(f *Facts) { f.Change = change })
			if w.facts.HasBackups {
				with(Copied, func(f *Facts) { f.Change = change })
				with(Copied, func(f *Facts) { f.Change, f.IsBehind = change, true })
			}
		}
	}
	if w.timer {
		add(TimerExpired)
	}
	if w.queued {
		with(Admitted, func(f *Facts) { f.Now = epoch })
	}
	switch w.call {
	case Load:
		add(Found, NotFound)
	case Save:
		add(Saved, Conflict, Fenced)
	}
	if w.call != 0 {
		with(Failed, func(f *Facts) { f.Now = epoch })
		with(Failed, func(f *Facts) { f.Now = epoch.Add(Patience) })
	}
	return all
}

// after applies a move, and returns the invariant that it violates, if any.
func (w world) after(m move) (_ world, violated string) {
	check := func(holds bool, invariant string) {
		if !holds && violated == "" {
			violated = invariant
		}
	}
	var effects Effects
	w.State, effects = w.Step(m.event, m.facts)
	switch m.event {
	case Open:
		w.asleep = !w.MayStart()
	case Changed:
		if w.facts.AnswersEarly {
			w.revealed = w.Latest()
		}
	case Copied:
		w.copied = m.facts.Change
		w.waiting |= 1 << m.facts.Change
	case Awaited:
		w.copied = 0
		w.waiting |= 1 << m.facts.Change
	case TimerExpired:
		w.timer = false
	case Admitted:
		w.queued = false
	case Saved, Found:
		w.stored, w.call = w.callHas, 0
	case NotFound, Failed, Conflict, Fenced:
		w.call = 0
	}
	if effects.Has(Drop) {
		mayLose := m.facts.IsLast || m.event == Fenced || m.event == Conflict && !w.facts.HasBackups
		check(w.revealed <= w.stored || mayLose, "a revealed change is never dropped")
		check(effects.Has(RemoveCopy) && !effects.Has(HandOver), "a dropped change reaches no other host")
	} else if effects.Has(Forget) {
		check(w.Latest() <= w.stored || effects.Has(HandOver) && !effects.Has(RemoveCopy), "an unsaved state is never forgotten silently")
	}
	for change := range uint64(changesMax + 1) {
		switch {
		case w.waiting&(1<<change) == 0:
		case effects.Has(ReleaseOutputs) && change <= w.Safe():
			check(change <= max(w.stored, w.copied), "an output waits for the store or for a copy")
			w.waiting, w.revealed = w.waiting&^(1<<change), max(w.revealed, change)
		case effects.Has(FailOutputs):
			check(effects.Has(Drop) || w.revealed > w.stored, "outputs fail together with their state")
			w.waiting &^= 1 << change
		}
	}
	if call := effects & (Load | Save); call != 0 {
		check(w.call == 0, "one call is in progress at a time")
		check(w.HasVersion() == (call == Save), "exactly the states with a version are saved")
		check(call == Load || w.Latest() > w.stored, "only changes are saved")
		w.call, w.callHas = call, w.Latest()
	}
	if effects.Has(Enqueue | EnqueueFirst) {
		w.queued, w.timer = true, false
	}
	w.timer, w.asleep = w.timer || effects.Has(SetTimer), w.asleep && !effects.Has(Wake)
	check(effects.Has(Forget) == w.IsGone(), "Forget ends the state's life")
	if w.IsGone() {
		check(w.waiting == 0 && !w.asleep, "nothing waits for a forgotten state")
	} else {
		isBusy := w.timer || w.queued || w.call != 0
		check(isBusy || w.Latest() <= w.stored && w.waiting == 0 && !w.asleep, "whatever waits has a call ahead")
		check(w.waiting == 0 || w.phase != delayed && w.phase != queued, "outputs never wait for write-behind")
		check(isBusy || w.use != parked && w.use != passivated, "an unused state leaves once it is saved")
	}
	return w, violated
}

// The search visits every state that any order of events can reach.
func TestEveryHistoryKeepsTheInvariants(t *testing.T) {
	history := map[world][]move{}
	var open []world
	for _, facts := range []Facts{{}, {HasBackups: true}, {HasBackups: true, AnswersEarly: true}} {
		open = append(open,
			world{facts: facts}, world{facts: facts, State: Inherited(true, true)},
			world{facts: facts, State: Inherited(true, false), revealed: 1}, world{facts: facts, State: Inherited(false, false), revealed: 1})
	}
	phases := map[phase]bool{}
	for ; len(open) > 0; open = open[1:] {
		w := open[0]
		for _, m := range w.moves() {
			next, violated := w.after(m)
			if violated != "" {
				t.Fatalf("%s: %+v and then %+v lead to %+v", violated, history[w], m, next)
			}
			phases[next.phase] = true
			if _, isKnown := history[next]; !isKnown && !next.IsGone() {
				history[next] = append(history[w][:len(history[w]):len(history[w])], m)
				open = append(open, next)
			}
		}
	}
	require.Len(t, phases, int(dropped)+1, "the search must reach each phase")
}

func TestRetriesSlowDownAndEndAfterThePatience(t *testing.T) {
	s, now := Inherited(true, true), epoch
	for _, e := range []Event{Open, Changed} {
		s, _ = s.Step(e, Facts{})
	}
	var delays []time.Duration
	for {
		s, _ = s.Step(Admitted, Facts{Now: now})
		var effects Effects
		s, effects = s.Step(Failed, Facts{Now: now})
		if effects.Has(Drop) {
			break
		}
		delays, now = append(delays, s.Delay()/time.Millisecond), now.Add(s.Delay())
		s, _ = s.Step(TimerExpired, Facts{})
	}
	require.Equal(t, []time.Duration{100, 200, 400, 800, 1600}, delays)
}

func TestOnlyACopyOfAStateThatWasHandedOverReleasesLateOutputs(t *testing.T) {
	for _, c := range []struct {
		isLast bool
		late   Event
		isSafe bool
	}{{false, Copied, true}, {false, Awaited, false}, {true, Copied, false}} {
		s, f := Inherited(true, true), Facts{HasBackups: true, IsLast: c.isLast, Change: 1}
		var effects Effects
		for _, e := range []Event{Open, Changed, Moved, Released, c.late} {
			s, effects = s.Step(e, f)
		}
		require.Equal(t, c.isSafe, s.Safe() == 1, "%+v", c)
		require.Equal(t, !c.isSafe, effects.Has(FailOutputs), "%+v", c)
	}
}

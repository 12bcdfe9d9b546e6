package handoff

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/sharding/internal/move"
)

// transition is a row of a table: in the state from, the event leads to the state to.
type transition struct {
	from    State
	event   Event
	facts   Facts
	to      State
	outcome Outcome
}

func (want transition) check(t *testing.T) {
	t.Helper()
	got := want
	got.to, got.outcome = want.from.Step(want.event, want.facts)
	require.Equal(t, want, got)
}

// idle describes a shard that has nothing to wait for.
var idle = Facts{Ready: true, Flushed: true, FitsLingerGroup: true}

const beginEffects = FlushFormerHosts | SetDeadline | SetDependentsTimer | StopEntities

// The table gives the result of the events in every phase, for a closed shard that moves as a whole
// and has no entities left. An event that isn't listed for a phase must change nothing.
func TestEventsInEveryPhaseFollowTheTransitionTable(t *testing.T) {
	const unchanged = numPhases // stands for the phase in which the event occurred
	AwaitsWork, underWay := []phase{draining, finishing}, []phase{draining, finishing, flushing, expired}
	table := []struct {
		event   Event
		in      []phase
		to      phase
		outcome Outcome
	}{
		{Begin, []phase{serving}, draining, Outcome{beginEffects, Progress}},
		{Fetched, AwaitsWork, unchanged, Outcome{SetDeadline, Progress}},
		{Fetched, []phase{serving, flushing, expired, lingering}, unchanged, Outcome{0, Progress}},
		{Progress, AwaitsWork, unchanged, Outcome{RestartServedLate, Restarted}},
		{Restarted, []phase{draining}, finishing, Outcome{RestartBuffered, Restarted}},
		{Restarted, []phase{finishing}, flushing, Outcome{KeepUnstarted | ForgetFinished, Progress}},
		{Progress, []phase{flushing, expired}, unchanged, Outcome{StopShard, None}},
		{DependentsDue, AwaitsWork, unchanged, Outcome{SetDependentsTimer | ServeDependents, None}},
		{Expire, underWay, expired, Outcome{StopShard, None}},
		{StuckDue, underWay, unchanged, Outcome{StopShard, None}},
		{MovesDue, []phase{lingering}, unchanged, Outcome{TickMoves | ReviewLingerGroup, None}},
		{Cancel, underWay, unchanged, Outcome{ForgetFinished | CancelTimers, Resume}},
		{Resume, underWay, serving, Outcome{WithdrawStops, None}},
	}
	// These events change more than the phase, so the next test covers them.
	elsewhere := func(p phase, e Event) bool {
		return slices.Contains([]Event{Reopen, Abort, CountedEnded, FormerHostFlushed}, e) || p == lingering && (e == Hurry || e == Expire)
	}
	for p := range numPhases {
		for event := range numEvents {
			from := State{phase: p, closed: true}
			want := transition{from: from, event: event, facts: idle, to: from}
			for _, row := range table {
				if row.event == event && slices.Contains(row.in, p) {
					want.to.phase, want.outcome = row.to, row.outcome
				}
			}
			if want.to.phase == unchanged {
				want.to.phase = p
			}
			if !elsewhere(p, event) {
				want.check(t)
			}
		}
	}
}

// These are the transitions that depend on, or change, more than the phase.
func TestTransitionsThatDependOnFactsOrHistory(t *testing.T) {
	now := time.Unix(1000, 0)
	whole := State{phase: draining, closed: true}
	patient := State{phase: draining, closed: true, busy: mayLinger, running: 1}
	reopened := State{phase: draining, busy: mayLinger, running: 1}
	limited := State{phase: draining, closed: true, busy: haveDeadline, running: 1}
	group := State{phase: lingering, closed: true, busy: mayLinger, running: 1}
	hurried := State{phase: lingering, closed: true, busy: haveDeadline, running: 1}
	splitting := func(running, counted int) State {
		return State{phase: draining, closed: true, busy: mayLinger, running: running, counted: counted}
	}
	checkAgain, trySplit := Outcome{SetSplitTimer, None}, Outcome{ForgetFinished, Split}
	for name, row := range map[string]transition{
		"the region closes a shard before the hand-off begins": {State{}, Close, Facts{}, State{closed: true}, Outcome{}},
		"the region reopens a shard before the hand-off ends":  {whole, Reopen, Facts{}, State{phase: draining}, Outcome{}},
		"an abort doesn't change the phase":                    {State{phase: draining}, Abort, Facts{}, State{phase: draining, aborted: true}, Outcome{}},
		"a hand-off that lets entities linger plans a split": {
			State{unflushed: 1}, Begin, Facts{Now: now, ByEntity: true, Evacuates: true, FormerHosts: 2, Entities: 5},
			State{phase: draining, busy: mayLinger, began: now, evacuates: true, running: 5, unflushed: 3}, Outcome{beginEffects | SetSplitTimer, Progress}},

		"the active entities are counted":           {State{}, Counted, Facts{Entities: 2}, State{counted: 2}, Outcome{}},
		"a counted entity stops silently":           {State{counted: 2}, CountedEnded, Facts{}, State{counted: 1}, Outcome{}},
		"the last counted entity wakes the shard":   {State{counted: 1}, CountedEnded, Facts{}, State{}, Outcome{0, Progress}},
		"a former host confirms the shard's flush":  {State{unflushed: 1}, FormerHostFlushed, Facts{}, State{}, Outcome{0, Progress}},
		"the shard waits for a watched entity":      {whole, Progress, Facts{Watched: 1}, whole, Outcome{}},
		"the shard waits for a restarted entity":    {whole, Restarted, Facts{Watched: 1}, whole, Outcome{}},
		"the shard waits while it collects":         {whole, Progress, Facts{Taking: true}, whole, Outcome{}},
		"a reopened shard waits for the Cancel":     {State{phase: flushing}, Progress, idle, State{phase: flushing}, Outcome{}},
		"the shard waits for a counted entity":      {State{phase: flushing, closed: true, counted: 1}, Progress, idle, State{phase: flushing, closed: true, counted: 1}, Outcome{}},
		"the shard waits for a former host's flush": {State{phase: flushing, closed: true, unflushed: 1}, Progress, idle, State{phase: flushing, closed: true, unflushed: 1}, Outcome{}},
		"the shard waits for the store":             {State{phase: flushing, closed: true}, Progress, Facts{}, State{phase: flushing, closed: true}, Outcome{}},
		"the shard waits for warm states":           {whole, Progress, Facts{Receiving: true}, whole, Outcome{}},
		"warm states extend the deadline":           {whole, Expire, Facts{Receiving: true}, whole, Outcome{SetDeadline, None}},
		"the time begins anew after the warm states": {
			whole, Fetched, Facts{Now: now}, State{phase: draining, closed: true, began: now}, Outcome{SetDeadline, Progress}},
		"an expired hand-off doesn't wait for former hosts": {
			State{phase: expired, closed: true, unflushed: 1}, Progress, Facts{Flushed: true, Taking: true}, State{phase: expired, closed: true, unflushed: 1}, Outcome{StopShard, None}},
		"a shard that never became ready has no backlog": {
			State{phase: finishing, closed: true}, Restarted, Facts{}, State{phase: flushing, closed: true}, Outcome{ForgetFinished, Progress}},

		"a split waits while many entities stop":     {splitting(1000, 800), SplitDue, Facts{Watched: 100}, splitting(900, 800), checkAgain},
		"a split begins when few entities stop":      {splitting(1000, 901), SplitDue, idle, splitting(901, 901), trySplit},
		"a split waits for 65 entities":              {splitting(1000, 65), SplitDue, idle, splitting(65, 65), checkAgain},
		"a split doesn't wait for 64 entities":       {splitting(1000, 64), SplitDue, idle, splitting(64, 64), trySplit},
		"a shard becomes a linger group":             {patient, Split, idle, group, Outcome{LeaveRoute | SetMovesTimer | ReportLingering, None}},
		"a shard that isn't ready doesn't split":     {patient, Split, Facts{Flushed: true, FitsLingerGroup: true}, patient, checkAgain},
		"a shard with unsaved changes doesn't split": {patient, Split, Facts{Ready: true, FitsLingerGroup: true}, patient, checkAgain},
		"a shard that is too large doesn't split":    {patient, Split, Facts{Ready: true, Flushed: true}, patient, checkAgain},
		"a shard that collects doesn't split":        {patient, Split, Facts{Ready: true, Flushed: true, FitsLingerGroup: true, Taking: true}, patient, checkAgain},
		"a reopened shard doesn't split":             {reopened, Split, idle, reopened, checkAgain},
		"a split that can't succeed isn't tried":     {patient, SplitDue, Facts{Watched: 1}, patient, Outcome{ForgetFinished | SetSplitTimer, None}},
		"a shard without entities doesn't split": {
			State{phase: draining, closed: true, busy: mayLinger}, Split, idle, State{phase: draining, closed: true, busy: mayLinger}, checkAgain},
		"a shard that has reported busy entities doesn't split": {limited, SplitDue, idle, limited, Outcome{}},

		"busy entities are reported":                 {whole, BusyDue, Facts{Entities: 1}, whole, Outcome{ReportBusy, None}},
		"busy entities that didn't split get limits": {patient, BusyDue, Facts{Entities: 1}, limited, Outcome{LimitEntities | SetMovesTimer | ReportBusy, None}},
		"those limits are checked":                   {limited, MovesDue, Facts{}, limited, Outcome{TickMoves, None}},
		"the deadline stops the remaining entities":  {whole, Expire, Facts{Entities: 1}, State{phase: expired, closed: true}, Outcome{ForgetFinished | CutEntities, None}},
		"an entity that can't be stopped is stuck":   {State{phase: expired}, StuckDue, Facts{Entities: 1}, State{phase: expired}, Outcome{ReportStuck, None}},
		"a cancellation keeps only the open flushes": {
			State{phase: expired, busy: haveDeadline, counted: 3, unflushed: 1}, Resume, Facts{}, State{unflushed: 1}, Outcome{WithdrawStops, None}},

		"busy entities of a linger group get no limits": {group, BusyDue, Facts{Entities: 1}, group, Outcome{ReportBusy, None}},
		"the region hurries a linger group":             {group, Hurry, Facts{}, hurried, Outcome{LimitEntities, None}},
		"the region ends a linger group's time":         {group, Expire, Facts{Entities: 1}, hurried, Outcome{LimitEntities | AbortMoves | ReviewLingerGroup, None}},
		"an entity of a linger group is stuck":          {hurried, StuckDue, Facts{Entities: 1}, hurried, Outcome{ReportStuck, None}},
	} {
		t.Run(name, row.check)
	}
}

func TestOnlyAnOrderlyHandOffPassesStatesOn(t *testing.T) {
	for p := range numPhases {
		require.Equal(t, p != serving, State{phase: p}.SavesStates(), "phase %d", p)
		require.False(t, State{phase: p, aborted: true}.SavesStates(), "phase %d after an abort", p)
	}
}

func TestTheTimersFollowFromHandOffTimeout(t *testing.T) {
	d := Deadlines{move.Limits{HandOff: 20 * time.Second}}
	require.Equal(t, 5*time.Second, d.Stash())
	for due, want := range map[Event]time.Duration{
		Expire: 20 * time.Second, BusyDue: 6 * time.Second, StuckDue: time.Second,
		SplitDue: 200 * time.Millisecond, MovesDue: 100 * time.Millisecond, DependentsDue: 25 * time.Millisecond,
	} {
		require.Equal(t, want, d.Delay(due, Begin), "event %d", due)
	}
	require.Equal(t, 50*time.Millisecond, d.Delay(SplitDue, Split))
}

// allFacts returns every combination of facts in which each number is 0 or 1.
func allFacts() (all []Facts) {
	for bits := range 1 << 9 {
		bit := func(i int) int { return bits >> i & 1 }
		all = append(all, Facts{
			Watched: bit(0), Ready: bit(1) == 1, Flushed: bit(2) == 1, Taking: bit(3) == 1,
			ByEntity: bit(4) == 1, FormerHosts: bit(5), Entities: bit(6), FitsLingerGroup: bit(7) == 1, Receiving: bit(8) == 1,
		})
	}
	return all
}

// brokenGuarantee describes the first guarantee that a transition violates, or returns "".
func (t transition) brokenGuarantee() string {
	has, f := t.outcome.Effects.Has, t.facts
	isLate := t.event == Expire || t.event == StuckDue || t.from.phase == expired
	switch {
	case t.outcome.Effects != 0 && slices.Contains([]Event{Close, Reopen, Abort, CountedEnded, Counted}, t.event):
		return "the host performs no effects for this event"
	case has(StopShard) && !isLate && (f.Watched+t.from.counted > 0 || !f.Flushed || f.Taking || t.from.unflushed > 0):
		return "the shard stops too early"
	case has(StopShard) && f.Receiving:
		return "the shard stops while warm states arrive"
	case has(LeaveRoute) != (t.from.phase != lingering && t.to.phase == lingering), t.from.phase == lingering && t.to.phase != lingering:
		return "the phase doesn't match the route"
	case has(ReportBusy) && t.to.maySplit():
		return "a shard could split while the region cancels its hand-off"
	case has(LimitEntities|TickMoves|AbortMoves) && !t.to.MovesByEntity(), t.to.Lingers() && !t.to.MovesByEntity():
		return "entities move one by one although the shard moves as a whole"
	case t.to.phase == serving && (t.to.busy != delayShard || t.outcome.Effects&^WithdrawStops != 0):
		return "a hand-off acts on a shard that serves"
	}
	return ""
}

func TestTheGuaranteesHoldForEveryReachableStateAndInput(t *testing.T) {
	combinations, seen, phases := allFacts(), map[State]bool{{}: true}, map[phase]bool{}
	for queue := []State{{}}; len(queue) > 0; queue = queue[1:] {
		phases[queue[0].phase] = true
		for event := range numEvents {
			for _, facts := range combinations {
				step := transition{from: queue[0], event: event, facts: facts}
				step.to, step.outcome = step.from.Step(event, facts)
				if broken := step.brokenGuarantee(); broken != "" {
					t.Fatalf("%s: %+v", broken, step)
				}
				// Larger counts add no new case, and a negative one would be the host's mistake.
				inRange := min(step.to.counted, step.to.unflushed) >= 0 && max(step.to.counted, step.to.unflushed) <= 1
				if inRange && step.to != step.from && !seen[step.to] {
					seen[step.to], queue = true, append(queue, step.to)
				}
			}
		}
	}
	require.Len(t, phases, int(numPhases), "every phase is reachable")
}

package life

import (
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/short"
)

// transition is a row of a table: in the state from, the event leads to the state to.
type transition struct {
	from    State
	event   Event
	facts   Facts
	to      State
	effects Effects
}

func (want transition) check(t *testing.T) {
	t.Helper()
	got := want
	got.to, got.effects = want.from.Step(want.event, want.facts)
	require.Equal(t, want, got)
}

// The table gives the result of every event in every phase, for an entity of which no fact is true.
// An event that isn't listed for a phase must change nothing.
func TestEveryEventInEveryPhaseFollowsTheTransitionTable(t *testing.T) {
	const unchanged = numPhases // stands for the phase in which the event occurred
	inactive := []Phase{Waiting, Stopped, BackingOff, Dormant}
	askedToStop := []Phase{Passivating, Moving, Passivated, Moved}
	table := []struct {
		event   Event
		in      []Phase
		to      State
		effects Effects
	}{
		{Buffered, []Phase{Dormant}, State{phase: Waiting}, RequestStart},
		{Start, []Phase{Waiting}, State{phase: Waiting}, Spawn},
		{StartOnce, inactive, State{phase: Waiting, stopPending: true}, Spawn},
		{PermitQueued, inactive, State{phase: unchanged, permit: permitWanted}, 0},
		{PermitGranted, append(inactive, Removed), State{phase: unchanged, permit: permitHeld}, 0},
		{NameTaken, []Phase{Waiting}, State{phase: Passivated, servedLate: true}, Watch},
		{Spawned, []Phase{Waiting}, State{phase: Starting}, 0},
		{SpawnFailed, []Phase{Starting}, State{phase: Removed}, Delete},
		{Started, []Phase{Starting}, State{phase: Active}, Deliver},

		{Passivate, []Phase{Active}, State{phase: Passivating}, Drain},
		{Passivate, inactive, State{phase: unchanged, stopPending: true}, 0},
		{Passivate, append(askedToStop, Starting, Exited), State{phase: unchanged, stopPending: true}, 0},
		{Halt, []Phase{Active}, State{phase: Passivating}, Drain},
		{Halt, []Phase{BackingOff, Dormant}, State{phase: BackingOff}, ExpireTimer},
		{Halt, append(askedToStop, Waiting, Starting, Exited, Stopped), State{phase: unchanged, stopPending: true}, 0},

		{HandOff, []Phase{Active}, State{phase: Moving}, 0},
		{HandOff, []Phase{Starting}, State{phase: Starting, stopPending: true}, 0},
		{ServedLate, askedToStop, State{phase: unchanged, servedLate: true}, 0},
		{StopWithdrawn, []Phase{Passivating}, State{phase: Passivating}, RepeatDrain},
		{StopWithdrawn, []Phase{Moving}, State{phase: Passivating}, RepeatDrain | Watch},
		{StopWithdrawn, []Phase{Moved}, State{phase: Passivated}, Watch},
		{Resume, []Phase{Waiting, Stopped}, State{phase: Removed}, Delete},
		{Resume, []Phase{BackingOff, Dormant}, State{phase: unchanged}, SetTimer},

		{PostStop, []Phase{Active}, State{phase: Exited}, 0},
		{PostStop, []Phase{Passivating}, State{phase: Passivated}, 0},
		{PostStop, []Phase{Moving}, State{phase: Moved}, 0},
		{MailboxClosed, []Phase{Moved}, State{phase: Stopped}, CountStop},
		{Terminated, []Phase{Starting, Active, Passivating, Passivated, Exited}, State{phase: Removed}, ResetFailures | Delete | Forget},
		{TimerExpired, []Phase{BackingOff}, State{phase: Dormant}, BeginDormancy | SetTimer},
		{TimerExpired, []Phase{Dormant}, State{phase: Removed}, Delete},
		{Remove, inactive, State{phase: Removed}, Delete},
		{Discarded, inactive, State{phase: Removed}, 0},
	}
	for phase := range numPhases {
		for event := range numEvents {
			want := transition{from: State{phase: phase}, event: event, to: State{phase: phase}}
			for _, row := range table {
				if row.event == event && slices.Contains(row.in, phase) {
					want.to, want.effects = row.to, row.effects
				}
			}
			if want.to.phase == unchanged {
				want.to.phase = phase
			}
			want.check(t)
		}
	}
}

// These are the transitions that depend on more than the phase.
func TestTransitionsThatDependOnFactsOrHistory(t *testing.T) {
	for name, row := range map[string]transition{
		"a message cancels an eviction": {State{stopPending: true}, Used, Facts{}, State{}, 0},
		"an evicted entity stops after its messages": {
			State{phase: Starting, stopPending: true}, Started, Facts{}, State{phase: Active}, Deliver | StopAgain},
		"an entity makes way for those that wait for a permit": {
			State{phase: Starting}, Started, Facts{Contended: true}, State{phase: Active}, Deliver | StopAgain},
		"no normal start during a hand-off":        {State{permit: permitHeld}, Start, Facts{ShardStopping: true}, State{}, ReleasePermit},
		"no start beside a lingering entity":       {State{}, Start, Facts{OnFormerHost: true}, State{}, 0},
		"a removed entity passes its permit on":    {State{phase: Removed, permit: permitHeld}, Start, Facts{}, State{phase: Removed}, ReleasePermit},
		"a new incarnation forgets a failed start": {State{ending: failedToStart, servedLate: true}, Spawned, Facts{}, State{phase: Starting}, 0},

		"a hand-off doesn't repeat a failed start":   {State{ending: failedToStart}, StartOnce, Facts{}, State{ending: failedToStart}, 0},
		"a hand-off doesn't restart for a stash":     {State{ending: leftStash}, StartOnce, Facts{}, State{ending: leftStash}, 0},
		"a hand-off doesn't restart a halted entity": {State{}, StartOnce, Facts{Halting: true}, State{}, 0},
		"a hand-off restarts a finished entity": {
			State{phase: Stopped, ending: finished}, StartOnce, Facts{}, State{ending: finished, stopPending: true}, Spawn},

		"an entity continues after a cancelled hand-off": {
			State{phase: Moving}, StopWithdrawn, Facts{Deliverable: true}, State{phase: Active, servedLate: true}, DeliverLate | Watch},
		"the stop of an expired hand-off can't be withdrawn": {
			State{phase: Moving}, StopWithdrawn, Facts{Deliverable: true, Expired: true}, State{phase: Passivating}, Watch},
		"a halt outlasts a cancelled hand-off": {
			State{phase: Moving}, StopWithdrawn, Facts{Deliverable: true, Halting: true}, State{phase: Passivating}, RepeatDrain | Watch},
		"a resumed shard starts an entity with messages": {State{phase: Stopped}, Resume, Facts{HasMessages: true}, State{}, RequestStart},
		"a resumed shard starts a remembered entity":     {State{phase: Stopped}, Resume, Facts{Remembered: true}, State{}, RequestStart},

		"a finished entity": {State{phase: Passivated}, MailboxClosed, Facts{Finished: true}, State{phase: Passivated, ending: finished}, 0},
		"a stash remains":   {State{phase: Passivated}, MailboxClosed, Facts{LeftStash: true}, State{phase: Passivated, ending: leftStash}, 0},
		"a finished entity with a stash": {
			State{phase: Passivated}, MailboxClosed, Facts{Finished: true, LeftStash: true}, State{phase: Passivated, ending: finishedWithStash}, 0},
		"a moved entity returns its permit": {State{phase: Moved, permit: permitHeld}, MailboxClosed, Facts{}, State{phase: Stopped}, CountStop | ReleasePermit},

		"a failure": {State{phase: Exited, permit: permitHeld}, Terminated, Facts{Failed: true}, State{phase: BackingOff}, CountFailure | SetTimer | ReleasePermit},
		"a failed start": {
			State{phase: Starting}, Terminated, Facts{Failed: true, FailedToStart: true}, State{phase: BackingOff, ending: failedToStart}, CountFailure | SetTimer},
		"a failure during a hand-off":            {State{phase: Exited}, Terminated, Facts{Failed: true, ShardStopping: true}, State{phase: Stopped}, CountFailure | SetTimer},
		"an interrupted start during a hand-off": {State{phase: Starting}, Terminated, Facts{ShardStopping: true}, State{}, ResetFailures},
		"a remembered entity stops itself":       {State{phase: Exited}, Terminated, Facts{Remembered: true}, State{phase: BackingOff}, CountFailure | SetTimer},
		"a remembered entity has work left":      {State{phase: Passivated}, Terminated, Facts{Remembered: true}, State{}, ResetFailures | RequestStart},
		"a remembered entity is finished": {
			State{phase: Passivated, ending: finished}, Terminated, Facts{Remembered: true}, State{phase: Removed, ending: finished}, ResetFailures | Delete | Forget},
		"a halt":                        {State{phase: Passivated}, Terminated, Facts{Halting: true, HasMessages: true}, State{phase: Removed}, ResetFailures | Delete | AnswerHalts},
		"a restart queues for a permit": {State{phase: Passivated, permit: permitHeld}, Terminated, Facts{HasMessages: true}, State{}, ResetFailures | RequestStart | ReleasePermit},
		"an evicted entity keeps its permit": {
			State{phase: Passivated, permit: permitHeld, stopPending: true}, Terminated, Facts{HasMessages: true},
			State{permit: permitInherited, stopPending: true}, ResetFailures | RequestStart},
		"an evicted entity doesn't keep its permit twice": {
			State{phase: Passivated, permit: permitInherited, stopPending: true}, Terminated, Facts{HasMessages: true},
			State{stopPending: true}, ResetFailures | RequestStart | ReleasePermit},

		"messages wait at the end of a backoff": {State{phase: BackingOff}, TimerExpired, Facts{HasMessages: true}, State{}, RequestStart},
		"a remembered entity after its backoff": {State{phase: BackingOff}, TimerExpired, Facts{Remembered: true}, State{}, RequestStart},
		"a halt ends a backoff":                 {State{phase: BackingOff}, TimerExpired, Facts{Halting: true}, State{phase: Removed}, Delete | AnswerHalts},
		"a hand-off suspends a backoff":         {State{phase: BackingOff}, TimerExpired, Facts{ShardStopping: true}, State{phase: BackingOff}, 0},
	} {
		t.Run(name, row.check)
	}
}

// allFacts returns every combination of facts.
func allFacts() []Facts {
	fields := reflect.TypeFor[Facts]().NumField()
	all := make([]Facts, 1<<fields)
	for bits := range all {
		for i := range fields {
			reflect.ValueOf(&all[bits]).Elem().Field(i).SetBool(bits>>i&1 == 1)
		}
	}
	return all
}

// brokenInvariant describes the first invariant that a transition violates, or returns "".
func (t transition) brokenInvariant() string {
	has := t.effects.Has
	switch {
	case t.effects != 0 && slices.Contains([]Event{Used, PermitQueued, PermitGranted, Spawned, HandOff, ServedLate, Discarded}, t.event):
		return "the host applies this event with record.note, which performs no effects"
	case t.event == Discarded: // the host deletes the entity and returns its permit without being told
	case has(Spawn) && (t.from.HasActor() || t.facts.OnFormerHost || t.to.phase != Waiting):
		return "an entity would run twice"
	case t.from.HasActor() && !t.to.HasActor() && t.event != Terminated && t.event != MailboxClosed && t.event != SpawnFailed:
		return "a running actor is forgotten"
	case has(ReleasePermit) != (t.from.HasPermit() && !t.to.HasPermit()), has(ReleasePermit) && t.to.HasActor():
		return "the permits are miscounted"
	case t.from.IsCounted() && t.to.IsCounted() == (has(CountStop) != has(Watch)), has(CountStop) && !t.from.IsCounted():
		return "the moving entities are miscounted"
	case has(Delete) != (t.from.phase != Removed && t.to.phase == Removed), t.from.phase == Removed && t.to.phase != Removed:
		return "the phase Removed doesn't match the deletion"
	case has(Delete) && t.facts.HasMessages && !has(AnswerHalts) && t.event != Remove && t.event != SpawnFailed:
		return "buffered messages are lost"
	case has(Forget) && t.facts.Remembered && !t.to.IsFinished():
		return "a remembered entity with work left is forgotten"
	case has(Deliver|DeliverLate) != (t.from.phase != Active && t.to.phase == Active):
		return "new messages could overtake buffered ones"
	case t.to.IsAlive() && t.to.ending != unfinished:
		return "a live actor has the ending of its predecessor"
	}
	return ""
}

func TestTheInvariantsHoldForEveryReachableStateAndInput(t *testing.T) {
	short.Skip(t, "it searches many cases")
	combinations, seen, phases := allFacts(), map[State]bool{{}: true}, map[Phase]bool{}
	for queue := []State{{}}; len(queue) > 0; queue = queue[1:] {
		phases[queue[0].phase] = true
		for event := range numEvents {
			for _, facts := range combinations {
				step := transition{from: queue[0], event: event, facts: facts}
				step.to, step.effects = step.from.Step(event, facts)
				if broken := step.brokenInvariant(); broken != "" {
					t.Fatalf("%s: %+v", broken, step)
				}
				if step.to != step.from && !seen[step.to] {
					seen[step.to], queue = true, append(queue, step.to)
				}
			}
		}
	}
	require.Len(t, phases, int(numPhases), "every phase is reachable")
}

package move

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/actors/lifecycle"
)

// line is one step of a script: an input at a time, with the effects and the state that it must have.
type line struct {
	seconds float64
	input   Input
	effects Effects
	state   State
}

func at(seconds float64) time.Time {
	return time.Unix(1e9, 0).Add(time.Duration(seconds * float64(time.Second)))
}

func marker(a lifecycle.Activity) Input { return Observed{Activity: a, AtMarker: true} }
func seen(a lifecycle.Activity) Input   { return Observed{Activity: a} }

var (
	idle     = lifecycle.Activity{}
	working  = lifecycle.Activity{Works: true}
	awaiting = lifecycle.Activity{Awaits: true, HasBacklog: true}
	stashing = lifecycle.Activity{Stashed: 1}
	owing    = lifecycle.Activity{Owes: true}
	queued   = lifecycle.Activity{HasBacklog: true}
)

func play(t *testing.T, limits Limits, first State, scripts map[string][]line) {
	limits.HandOff = 8 * time.Second
	for name, script := range scripts {
		t.Run(name, func(t *testing.T) {
			e := Begin(at(0), &limits, first)
			for i, l := range script {
				require.Equal(t, l.effects, e.Step(at(l.seconds), l.input), "the effects of line %d", i+1)
				require.Equal(t, l.state, e.State(), "the state after line %d", i+1)
			}
		})
	}
}

func TestAVoluntaryMoveWaitsForWorkAndTheStashWithoutADeadline(t *testing.T) {
	play(t, Limits{}, Checking, map[string][]line{
		"an idle entity stops": {{0, marker(idle), Stop, Stopping}, {1, seen(idle), 0, Stopping}},
		"work has no limit": {
			{0, marker(working), Announce | Serve, Working},
			{1e6, Tick{}, 0, Working},
			{1e6, seen(idle), Mark, Checking},
			{1e6, marker(idle), Stop, Stopping},
		},
		"a stash has no limit": {{0, marker(stashing), Announce | Serve, Working}, {1e6, seen(stashing), 0, Working}},
		"steps are served in between, and are no backlog": {
			{1, marker(queued), Announce | Serve | Mark, Checking},
			{8, marker(queued), Serve | Mark, Checking},
			{15, seen(queued), 0, Checking},
		},
		"a backlog follows between two messages, while no work runs": {
			{1, Tick{}, Inspect, Checking},
			{2, Tick{}, 0, Checking},
			{7, seen(queued), 0, Checking},
			{8, seen(awaiting), 0, Checking},
			{8, seen(working), 0, Checking},
			{8, seen(queued), Scan, Checking},
			{8, Scanned{}, 0, Checking},
			{8.5, seen(queued), 0, Checking},
			{9, seen(queued), Scan, Checking},
			{9, Scanned{Portable: true}, Stop, Stopping},
		},
		"a priority mailbox gets messages before the marker": {
			{1, seen(lifecycle.Activity{HasBacklog: true, HasPriorities: true}), Announce, Checking},
		},
	})
}

func TestAForcedMoveStopsAnEntityInTimeOrCancelsIt(t *testing.T) {
	play(t, Limits{}, Checking, map[string][]line{
		"work has one HandOffTimeout": {
			{0, marker(working), Announce | Serve, Working},
			{10, Force{}, 0, Working},
			{15, Force{}, 0, Working},
			{17.9, Tick{}, Inspect, Working},
			{18, Tick{}, Cut, Cancelled},
			{19, Abort{}, 0, Cancelled},
		},
		"a stash follows early": {
			{0, Force{}, 0, Checking},
			{0, marker(stashing), Announce | Serve, Working},
			{1.9, Tick{}, 0, Working},
			{2, Tick{}, Inspect, Working},
			{2, seen(stashing), Stop, Stopping},
		},
		"unstashed requests follow if there is a next host": {
			{0, Force{}, 0, Checking},
			{0, marker(stashing), Announce | Serve, Working},
			{1, seen(queued), Mark, Checking},
			{1, marker(stashing), Serve, Working},
			{1, Observed{Activity: queued, HasNextHost: true}, Mark | Scan, Checking},
		},
		"a chain of work stops before the deadline": {
			{0, Force{}, 0, Checking},
			{7.1, seen(lifecycle.Activity{Works: true, WorkBegan: at(7.1)}), 0, Checking},
			{7.3, seen(queued), 0, Checking},
			{7.5, seen(lifecycle.Activity{Works: true, WorkBegan: at(7.5)}), 0, Checking},
			{7.7, seen(queued), ScanAll, Checking},
			{7.7, Scanned{Portable: true}, Stop, Stopping},
		},
		"a backlog of slow writes stops before the deadline": {
			{0, Force{}, 0, Checking},
			{6, seen(awaiting), 0, Checking},
			{7.2, seen(queued), ScanAll, Checking},
		},
		"a write ends at the deadline": {
			{0, Force{}, 0, Checking},
			{7.9, seen(awaiting), 0, Checking},
			{8, Tick{}, Inspect, Checking},
			{8.1, seen(queued), Stop, Stopping},
		},
		"a write that hangs is cancelled": {{0, Force{}, 0, Checking}, {1, seen(awaiting), 0, Checking}, {8.5, Tick{}, Cut, Cancelled}},
		"an abort doesn't wait":           {{1, Abort{}, Cut, Cancelled}},
	})
}

func TestAnUnmarkedEntityIsMarkedOnceStartedAndKeepsItsDeadline(t *testing.T) {
	play(t, Limits{}, Unmarked, map[string][]line{
		"a start leads to a marker":          {{1, Tick{}, 0, Unmarked}, {2, Started{}, Mark, Checking}},
		"a start keeps the deadline":         {{0, Force{}, 0, Unmarked}, {5, Started{}, Mark, Checking}, {9, Tick{}, Cut, Cancelled}},
		"a passivation has the deadline too": {{0, Force{}, 0, Unmarked}, {9, Tick{}, Cut, Cancelled}},
	})
}

func TestWorkIsCancelledAtTheConfiguredTimeLimits(t *testing.T) {
	begin := line{0, marker(working), Announce | Serve, Working}
	play(t, Limits{Linger: 30 * time.Second}, Checking, map[string][]line{
		"old work ends at LingerTimeout": {begin, {29, Tick{}, 0, Working}, {30, Tick{}, Cut, Cancelled}},
		"new work gets HandOffTimeout": {
			begin,
			{28, seen(lifecycle.Activity{Works: true, WorkBegan: at(28)}), 0, Working},
			{35, Tick{}, Inspect, Working},
			{36, Tick{}, Cut, Cancelled},
		},
	})
	play(t, Limits{Idle: 30 * time.Second}, Checking, map[string][]line{
		"WorkMax counts from the last message": {
			begin, {20, Used{}, 0, Working}, {40, Tick{}, 0, Working}, {50, Tick{}, Inspect, Working}, {58, Tick{}, Cut, Cancelled},
		},
	})
}

func TestTheServiceShrinksDuringAMove(t *testing.T) {
	e := Begin(at(0), &Limits{HandOff: time.Second}, Checking)
	for _, step := range []struct {
		input Input
		want  Service
	}{
		{marker(working), ServeAll},
		{Force{}, ServeReads},
		{seen(lifecycle.Activity{Works: true, WorksOnlyForReads: true}), ServeDependents},
		{Abort{}, ServeNone},
	} {
		e.Step(at(0), step.input)
		require.Equal(t, step.want, e.Service())
	}
}

func TestTicksAndTheLoopsOfDaemonsOnlyPostponeAMove(t *testing.T) {
	rounds := func(in Input) []line {
		further := slices.Repeat([]line{{0, in, Serve | Mark, Checking}}, maxTickRounds-1)
		return slices.Concat([]line{{0, in, Announce | Serve | Mark, Checking}}, further, []line{{0, in, Stop, Stopping}})
	}
	play(t, Limits{}, Checking, map[string][]line{"ticks": rounds(Observed{Activity: queued, AtMarker: true, OnlyTicks: true})})
	play(t, Limits{Loops: true}, Checking, map[string][]line{"a daemon": rounds(marker(queued))})
}

func TestTimersDelayTheVoluntaryMoveOfAWorkerForOneHandOffTimeoutInTotal(t *testing.T) {
	delayed := lifecycle.Activity{Works: true, DelayedByTimers: true}
	e := Begin(at(0), &Limits{HandOff: 8 * time.Second, Loops: true}, Checking)
	for i, step := range []struct {
		seconds float64
		input   Input
		effects Effects
		rule    lifecycle.TimerRule
	}{
		{0, marker(delayed), Announce | Serve, lifecycle.LimitTimerWork},
		{5, seen(working), 0, lifecycle.LimitTimerWork}, // the time of a request's work doesn't count
		{60, seen(delayed), 0, lifecycle.LimitTimerWork},
		{62.9, Tick{}, 0, lifecycle.LimitTimerWork},
		{63, Tick{}, Inspect, lifecycle.IgnoreTimerWork},
		{64, Force{}, 0, lifecycle.LimitTimerWork},
	} {
		require.Equal(t, step.effects, e.Step(at(step.seconds), step.input), "the effects of step %d", i+1)
		require.Equal(t, step.rule, e.TimerRule(), "the rule after step %d", i+1)
	}
}

func TestAMoveWaitsForOwedAnswersForALimitedTime(t *testing.T) {
	play(t, Limits{}, Checking, map[string][]line{
		"an answer without a turn is noticed within a second": {
			{0, marker(owing), Announce | Serve, Working},
			{0.9, Tick{}, 0, Working},
			{1, Tick{}, Inspect, Working},
			{1, seen(idle), Mark, Checking},
			{1, marker(idle), Stop, Stopping},
		},
		"a voluntary move waits for a minute": {
			{0, marker(owing), Announce | Serve, Working},
			{59, seen(owing), 0, Working},
			{60, Tick{}, Inspect, Working},
			{60, seen(owing), Mark, Checking},
			{60, marker(owing), Stop, Stopping},
		},
		"a forced move waits for two seconds": {
			{0, marker(owing), Announce | Serve, Working},
			{1, Force{}, 0, Working},
			{2.9, seen(owing), 0, Working},
			{3, Tick{}, Inspect, Working},
			{3, seen(owing), Stop, Stopping},
		},
	})
}

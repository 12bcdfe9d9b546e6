package stopping_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/stopping/shutdown"
)

func at(seconds float64) time.Time {
	return time.Unix(0, 0).Add(time.Duration(seconds * float64(time.Second)))
}

// inStage returns a budget whose stop has begun with a stage of 10 s. The reserves add up to 10 s.
func inStage(total time.Duration) *shutdown.Budget {
	b := &shutdown.Budget{}
	b.Begin(at(0), total, 10*time.Second)
	b.Enter(shutdown.Stage{Timeout: 10 * time.Second, Reserve: 4 * time.Second, Later: 6 * time.Second})
	return b
}

func TestWithoutAStatedTimeOnlyTheWaitsOwnLimitApplies(t *testing.T) {
	require.False(t, (&shutdown.Budget{}).IsExhausted(at(1000), at(0), time.Minute), "the system runs")
	b := inStage(0)
	require.Equal(t, time.Hour, b.Allow(at(1000), time.Hour))
	require.False(t, b.IsExhausted(at(69), at(10), time.Minute))
	require.True(t, b.IsExhausted(at(70), at(10), time.Minute))
	require.False(t, b.IsExhausted(at(1000), at(10), 0))
}

func TestASettingKeepsTheReserves(t *testing.T) {
	b := inStage(5 * time.Minute)
	require.Equal(t, 10*time.Second, b.Allow(at(0), 10*time.Second))
	require.Equal(t, 4*time.Second, b.Allow(at(290), 10*time.Second))
	require.False(t, b.IsExhausted(at(291.9), at(0), time.Minute))
	require.True(t, b.IsExhausted(at(292), at(0), time.Minute))

	require.Equal(t, time.Second, b.Allow(at(400), 10*time.Second), "a late step has a part of the reserve")
	require.False(t, b.IsExhausted(at(400.5), at(400), 0))
	require.True(t, b.IsExhausted(at(401), at(400), 0))
}

func TestTheReservesTakeAtMostHalfOfASetting(t *testing.T) {
	b := inStage(10 * time.Second)
	require.Equal(t, 7*time.Second, b.Allow(at(0), 10*time.Second))
	end, stated := b.End(2 * time.Second)
	require.True(t, stated)
	require.Equal(t, at(9), end)
}

func TestADeadlineShortensNothing(t *testing.T) {
	b := inStage(0)
	b.AddDeadline(at(30))
	b.NoteCutOff("a transfer")
	require.Equal(t, 10*time.Second, b.Allow(at(29), 10*time.Second))
	require.False(t, b.IsExhausted(at(29.9), at(0), time.Minute))
	require.False(t, b.IsExhausted(at(59), at(0), time.Minute))
}

func TestADeadlineProlongsAWaitUntilItIsWithdrawn(t *testing.T) {
	b := inStage(0)
	b.AddDeadline(at(5))
	withdraw := b.AddDeadline(at(600))
	require.Equal(t, 590*time.Second, b.UntilDeadline(at(10)))
	require.False(t, b.IsExhausted(at(599), at(0), time.Minute))
	require.True(t, b.IsExhausted(at(600), at(0), time.Minute))
	withdraw()
	require.True(t, b.IsExhausted(at(60), at(0), time.Minute))
}

func TestADeadlineDoesNotProlongASetting(t *testing.T) {
	b := inStage(time.Minute)
	b.AddDeadline(at(600))
	require.True(t, b.IsExhausted(at(52), at(0), 0))
}

func TestAWaitLeavesHalfOfTheTimeUntilADeadline(t *testing.T) {
	const timeout = 20 * time.Second
	for name, c := range map[string]struct {
		total, deadline float64 // in seconds; 0 for none
		want            time.Duration
	}{
		"no limit":                     {0, 0, timeout},
		"a near deadline":              {0, 12, 5 * time.Second},
		"a distant deadline":           {0, 100, timeout},
		"a budget":                     {12, 0, timeout},
		"a deadline after the budget":  {12, 13, timeout},
		"a deadline about the budget":  {12, 11.9, timeout},
		"a deadline before the budget": {60, 12, 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			b := inStage(at(c.total).Sub(at(0)))
			if c.deadline > 0 {
				b.AddDeadline(at(c.deadline))
			}
			require.Equal(t, c.want, b.AllowBeforeDeadline(at(2), at(2), timeout))
			require.Equal(t, c.want, b.AllowBeforeDeadline(at(6), at(2), timeout), "asking again doesn't prolong the wait")
		})
	}
}

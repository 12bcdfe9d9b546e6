package workpool

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// withFailures returns a router's view of pools with failure rates. Only the pools with failures have free workers.
func withFailures(t *testing.T, percents ...uint8) (*Hosts, []Request) {
	hs, first := subscribed(t, len(percents))
	for i, percent := range percents {
		load := withFree(1000 * int(percent))
		load.FailedPercent = percent
		hs.Reported(epoch, first[i].Query.Report(fit, load))
	}
	return hs, first
}

// distribute returns how many of 300 jobs each pool gets.
func distribute(hs *Hosts, first []Request, now time.Time, u Urgency) []int {
	jobs := make([]int, len(first))
	for range 300 {
		if pool, _ := hs.Choose(now, u); !pool.IsZero() {
			jobs[slices.IndexFunc(first, func(r Request) bool { return r.To == pool })]++
		}
	}
	return jobs
}

func TestOutliersGetTheirEqualShareOfAnOverflow(t *testing.T) {
	for _, percents := range [][]uint8{{100, 0}, {0, 60, 0}, {100, 0, 90}, {100, 0, 100, 0, 0}} {
		hs, first := withFailures(t, percents...)
		for _, jobs := range distribute(hs, first, epoch, Overflow) {
			require.InDelta(t, 300/len(percents), jobs, 2, "%v", percents)
		}
	}
}

func TestJobsWaitBesideAnOutlierForALimitedTime(t *testing.T) {
	hs, first := withFailures(t, 100, 0)
	require.Equal(t, []int{1, 0}, distribute(hs, first, epoch, MayWait))
	require.Equal(t, []int{150, 150}, distribute(hs, first, epoch.Add(maxCappedWait), MayWait))
}

func TestAFewFailuresCapNoPool(t *testing.T) {
	hs, first := withFailures(t, outlierMargin-1, 0)
	require.Equal(t, []int{300, 0}, distribute(hs, first, epoch, MayWait))
}

func TestChanceMakesNoPoolAnOutlier(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var pools [2]Outcomes
	for job := range 20_000 {
		if random.IntN(2) == 0 {
			pools[job%2].Fail()
		} else {
			pools[job%2].Succeed()
		}
		a, b := Report{FailedPercent: pools[0].FailedPercent()}, Report{FailedPercent: pools[1].FailedPercent()}
		require.False(t, job > 2*outcomesWindow && isOutlier(a, b), "job %d", job)
	}
}

package main

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

func TestEachSavinaWorkloadHasItsOwnProcessesAndNoHost(t *testing.T) {
	all := savinaWorkloads(1)
	require.Len(t, byGroup(all), len(all))
	for _, w := range all {
		require.True(t, w.group.isSavina() && w.group.isLocal(), w.id)
	}
}

func TestASavinaProcessAnswersWithTimeAndRetriesOrFails(t *testing.T) {
	var out strings.Builder
	err := takeSavinaSamples(strings.NewReader("barber 10 0\nchess 10 0\n"), &out)
	require.EqualError(t, err, `there is no workload "chess"`)
	require.Regexp(t, `^ready\n{"":[^,]+,"retries":0}\n$`, out.String())
}

func TestFibonacciAndCobwebWarmUpLonger(t *testing.T) {
	var longer []string
	for _, w := range savinaWorkloads(1) {
		if savinaWarmUp(w.id, time.Second) > time.Second {
			longer = append(longer, w.id)
		}
	}
	require.Equal(t, []string{"fibonacci", "cobweb"}, longer)
}

// withRatios returns a measurement whose samples have the given speed ratios. In sample number i,
// Troupe has 100*i retries and Pekko has none.
func withRatios(id string, ratios ...float64) measurement {
	m := measurement{workload{id: id, unit: "ms"}, results{}}
	for i, ratio := range ratios {
		m.samples[troupeName] = append(m.samples[troupeName], compare.Figures{"": 1, retriesFigure: float64(100 * i)})
		m.samples[pekkoName] = append(m.samples[pekkoName], compare.Figures{"": ratio})
	}
	return m
}

func TestTheSavinaTableHasTheMeanItsRangeAndTheRetries(t *testing.T) {
	var out strings.Builder
	// There are three runs of three samples. The medians of the runs are 2, 8 and 18 for big.
	printSavina(&out, []measurement{
		withRatios("big", 1, 2, 99, 8, 8, 8, 18, 18, 1),
		withRatios("sieve", 0.5, 0.5, 0.5, 0.1, 0.5, 7, 0.5, 0.5, 0.5),
		withRatios(barber, 0.25, 0.25, 0.25, 0.25, 0.25, 0.25, 0.25, 0.25, 0.25),
	}, 3)
	require.Contains(t, out.String(), "| sieve |  | 1000 | 500 | **0.50** (0.10 to 7.0) |\n")
	require.Contains(t, out.String(), "| geometric mean without barber |  |  |  | 2.0 (1.0 to 3.0) |\n")
	require.Contains(t, out.String(), "retries of barber (customers turned away): Troupe 400 (0 to 800), Pekko 0 (0 to 0)\n")
}

func TestBarberAloneHasNoMean(t *testing.T) {
	var out strings.Builder
	printSavina(&out, []measurement{withRatios(barber, 2)}, 1)
	require.NotContains(t, out.String(), "mean")
}

func TestAShortWorkloadIsRepeatedAndAveraged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0.0
		run := func() (compare.Figures, error) {
			time.Sleep(70 * time.Millisecond)
			calls++
			return compare.Figures{"": calls, retriesFigure: 6}, nil
		}
		got, err := repeatFor(200*time.Millisecond, run)
		require.NoError(t, err)
		require.Equal(t, compare.Figures{"": 2, retriesFigure: 6}, got)

		got, err = repeatFor(0, run)
		require.NoError(t, err)
		require.Equal(t, compare.Figures{"": 4, retriesFigure: 6}, got, "without a minimum, it runs once")

		_, err = repeatFor(time.Hour, func() (compare.Figures, error) { return nil, io.ErrClosedPipe })
		require.ErrorIs(t, err, io.ErrClosedPipe)
	})
}

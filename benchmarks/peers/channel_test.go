package main

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/benchmarks/internal/counter"
)

func TestTheBareChannelLeavesNoGoroutine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		require.NoError(t, asksOverChannel(100))
	})
}

func TestTheChartLeavesOutTheBareChannel(t *testing.T) {
	samples := map[string][]float64{pekkoName: {10}, troupeName: {20}}
	svg := string(chart([]compare.Row{{ID: bareChannelID, Samples: samples}, {ID: "L5t", Samples: samples}}))
	require.Contains(t, svg, "L5t")
	require.NotContains(t, svg, bareChannelID)
}

func TestAnUnansweredRequestOverTheBareChannelTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := askOverChannel(make(chan channelRequest, 1), counter.Question{})
		require.ErrorIs(t, err, context.DeadlineExceeded)
	})
}

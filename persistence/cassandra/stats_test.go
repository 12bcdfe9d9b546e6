package cassandra_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence/cassandra"
)

func TestTheStatisticsFollowAppendsAndAnOutage(t *testing.T) {
	n := newNetwork(t)
	s := newJournal(t).open(cassandra.Config{Cluster: n.install, WritesMax: 1})
	before := s.StoreStats()
	require.Equal(t, 1, before.ServersUp)
	held, results := n.hold("x:1"), make(chan error, 2)
	go func() { results <- s.Append(t.Context(), "x", epochOf(1), oneEvent("x", 1, 1)) }()
	<-held
	go func() { results <- s.Append(t.Context(), "y", epochOf(1), oneEvent("y", 1, 1)) }()
	require.Eventually(t, func() bool { return s.StoreStats().AppendsWaiting == 1 }, patient, time.Millisecond)
	require.Equal(t, 1, s.StoreStats().AppendsRunning)

	n.cut(true)
	require.Error(t, <-results)
	require.Error(t, <-results)
	require.Eventually(t, func() bool { return s.StoreStats().ServersDown == 1 }, patient, time.Millisecond)
	after := s.StoreStats()
	require.Zero(t, after.AppendsRunning+after.AppendsWaiting)
	require.Greater(t, after.Requests, before.Requests)
	require.Greater(t, after.RequestSeconds, before.RequestSeconds)
	require.Positive(t, min(after.Retries, after.Failures, after.ConnectFailures))

	n.cut(false)
	require.Eventually(t, func() bool { return s.StoreStats().ServersUp == 1 }, patient, time.Millisecond)
}

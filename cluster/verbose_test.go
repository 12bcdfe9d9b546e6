package cluster_test

import (
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

func TestVerboseLoggingIsASwitch(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := []*cluster.Cluster{
			w.Open("a:1", func(c *clustertest.Config) { c.LogGossip, c.LogHeartbeats = true, true }),
			w.Open("b:1"),
		}
		var mu sync.Mutex
		logs := make([]string, len(nodes))
		for i, n := range nodes {
			defer n.System().FollowLog(zerolog.InfoLevel, func(line actor.LogLine) {
				mu.Lock()
				defer mu.Unlock()
				logs[i] += line.Message + " " + string(line.Fields) + "\n"
			})()
		}
		w.AwaitUp(time.Minute)
		time.Sleep(2 * time.Second)
		mu.Lock()
		defer mu.Unlock()
		for _, text := range []string{"membership message sent", "membership message received", "heartbeat received", "heartbeat answered"} {
			require.Regexp(t, text+` .*"(from|to)":"b:1`, logs[0])
			require.NotContains(t, logs[1], text)
		}
	})
}

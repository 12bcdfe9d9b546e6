package cluster_test

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/internal/testing/logbuffer"
)

func TestARequestedStopIsLoggedInPlainWords(t *testing.T) {
	const left = "this node has left the cluster"
	for name, c := range map[string]struct {
		seed          string
		other, cutOff bool
		want          string
	}{
		"before joining":  {seed: "a:1", want: "this node stops before it has joined a cluster"},
		"the only member": {seed: "b:1", want: left},
		"one of two":      {seed: "a:1", other: true, want: left},
		"out of contact": {seed: "a:1", other: true, cutOff: true,
			want: "this node stops before it has finished leaving the cluster: the other members did not agree on its removal in time"},
	} {
		t.Run(name, func(t *testing.T) {
			clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
				var log logbuffer.Buffer
				w.Seeds = []string{c.seed}
				noDowning := func(c *clustertest.Config) { c.Downing = downing.Off{} }
				if c.other {
					w.Open("a:1", noDowning)
				}
				b := w.Open("b:1", noDowning, func(c *clustertest.Config) { c.System.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
				if c.other || c.seed == "b:1" {
					w.AwaitUp(time.Minute)
				}
				if c.cutOff {
					w.Cut(b)
				}
				w.Stop(b)
				require.Contains(t, log.String(), `level=INFO msg="`+c.want+`"`)
				require.NotContains(t, log.String(), "ended:")
				require.ErrorIs(t, b.Err(), cluster.ErrLeft)
			})
		})
	}
}

package simtest

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/remote"
)

func withSecret(t *testing.T) Clustered {
	secret, err := remote.NewSecret([]byte("what the simulated nodes have in common"))
	require.NoError(t, err)
	return Clustered{Adjust: func(_ *Node, cfg *cluster.Config) { cfg.Remote.Secrets = []remote.Secret{secret} }}
}

func TestAClusterWithASecretSurvivesChaosAndRunsTheSameEachTime(t *testing.T) {
	defer func(share float64) { *flagTwice = share }(*flagTwice)
	*flagTwice = 1
	Run(t, 3, func(w *World) {
		nodes := w.Fleet(3, withSecret(t))
		w.Until("all up", time.Minute, w.AllUp(nodes...))
		w.Chaos(time.Minute)
		w.Until("all up again", 5*time.Minute, w.AllUp(nodes...))
	})
}

func TestAWorldThatEndsDuringTLSHandshakesLeavesNoGoroutine(t *testing.T) {
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	Run(t, 1, func(w *World) {
		w.Fleet(2, withSecret(t))
		// An acceptor's first bytes are its challenge, with which its TLS handshake begins.
		for !slices.ContainsFunc(w.net.conns, func(c *conn) bool { return c.ends[1].inFlight > 0 }) {
			require.Less(w.T(), w.Elapsed(), 10*time.Second, "no TLS handshake has begun")
			w.Run(20 * time.Microsecond)
		}
		for _, n := range w.Nodes() {
			w.Crash(n)
		}
	})
}

package cluster_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/clustered/ended"
	"github.com/troupe-go/troupe/internal/clustered/lifeline"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/remote/transport"
)

// closeLifeline makes monitor believe that its lifeline to member has closed.
func closeLifeline(monitor, member *cluster.Cluster) {
	monitor.System().Publish(lifeline.Ended{Peer: lifeline.Peer{Addr: member.Self().Addr, UID: member.Self().UID}})
}

func TestFalseNoticesOfDeathDontAddUp(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) { c.ProofOfDeath, c.Heartbeat.MonitoredBy = true, 2 }
		nodes := w.Start("a:1", "b:1", "c:1", "d:1")
		victim, others := nodes[3], nodes[:3]
		for _, n := range others {
			closeLifeline(n, victim)
			time.Sleep(time.Second)
		}
		w.AwaitUp(time.Second, nodes...)

		w.Cut(victim)
		for _, n := range others {
			closeLifeline(n, victim)
		}
		w.AwaitUp(time.Second, others...)
	})
}

// Of two nodes, b may not survive alone, so it has a proof but doesn't act on it.
func TestAFalseProofOfDeathIsRevoked(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) { c.ProofOfDeath = true }
		nodes := w.Start("a:1", "b:1")
		a, b := nodes[0], nodes[1]
		w.Stall(a)
		closeLifeline(b, a)
		time.Sleep(time.Second)
		require.True(t, ended.Of(b.System()).Has(a.Self()))
		w.Heal(a)
		time.Sleep(time.Second)
		require.False(t, ended.Of(b.System()).Has(a.Self()))
	})
}

// dialCounter is a transport that counts its dials.
type dialCounter struct {
	transport.Transport
	dials *atomic.Int32
}

func (d dialCounter) Dial(addr string, done func(transport.Conn, error)) func() {
	d.dials.Add(1)
	return d.Transport.Dial(addr, done)
}

func TestALifelineIsReplacedAfterAFalseNotice(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		var dials atomic.Int32
		w.Configure = func(c *clustertest.Config) {
			c.ProofOfDeath, c.Remote.Transport = true, dialCounter{c.Remote.Transport, &dials}
		}
		nodes := w.Start("a:1", "b:1", "c:1")
		time.Sleep(5 * time.Second)
		dials.Store(0)
		closeLifeline(nodes[0], nodes[1])
		time.Sleep(time.Second)
		require.EqualValues(t, 1, dials.Load())
	})
}

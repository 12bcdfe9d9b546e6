package cluster

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/concurrent"
)

// Stats holds this node's statistics on gossip, downing and failure detection. The counters cover
// the time since the node started.
type Stats struct {
	// GossipSent and GossipReceived count messages of the membership protocol.
	GossipSent, GossipReceived uint64
	// Convergences counts how often the cluster converged after a change while this node was the
	// leader. Converging is the total time from those changes to their convergence.
	Convergences uint64
	Converging   time.Duration
	// Decisions counts this node's downing decisions, by verdict.
	Decisions map[downing.Verdict]uint64
	// Suspicions holds the failure detector's suspicion level for each node that this node
	// monitors.
	Suspicions []Suspicion
}

// Suspicion is the failure detector's suspicion level (phi) for one monitored node.
type Suspicion struct {
	Node membership.Node
	// Phi is the suspicion level, which grows while the node is silent. The node counts as
	// unreachable when Phi reaches Heartbeat.Threshold. With Heartbeat.Fixed, Phi is either 0 or
	// infinite.
	Phi float64
}

// counters holds the live values behind [Cluster.Stats]. The daemon and the heartbeat actor update
// them.
type counters struct {
	sent, received, convergences atomic.Uint64
	converging                   atomic.Int64
	decisions                    [downing.AskLease - downing.DownOthers + 1]atomic.Uint64
	suspicions                   concurrent.Pointer[[]Suspicion]
}

// decided counts a downing decision. v must be DownOthers, DownOwn, DownAll or AskLease.
func (f *counters) decided(v downing.Verdict) { f.decisions[v-downing.DownOthers].Add(1) }

func (f *counters) snapshot() Stats {
	s := Stats{
		GossipSent: f.sent.Load(), GossipReceived: f.received.Load(),
		Convergences: f.convergences.Load(), Converging: time.Duration(f.converging.Load()), Decisions: map[downing.Verdict]uint64{},
	}
	for i := range f.decisions {
		s.Decisions[downing.DownOthers+downing.Verdict(i)] = f.decisions[i].Load()
	}
	if now := concurrent.Load(&f.suspicions); now != nil {
		s.Suspicions = slices.Clone(*now)
	}
	return s
}

package cluster

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/opaque"
)

// Stats are figures about this node's part in the cluster since it started.
type Stats struct {
	// GossipSent and GossipReceived count messages of the membership protocol.
	GossipSent, GossipReceived uint64
	// Convergences counts how many times all members had seen a change, while this node was the
	// leader. Converging is how long that took, in total.
	Convergences uint64
	Converging   time.Duration
	// Decisions counts this node's decisions about members that were cut off, by verdict.
	Decisions map[downing.Verdict]uint64
	// Suspicions has the nodes to which this one sends heartbeats.
	Suspicions []Suspicion
}

// Suspicion is the failure detector's opinion of a node.
type Suspicion struct {
	Node membership.Node
	// Phi grows with the silence of the node, which is unreachable from Heartbeat.Threshold on.
	// With Heartbeat.Fixed, it is either 0 or infinite.
	Phi float64
}

// counters are what [Cluster.Stats] returns. The actors of the cluster write them.
type counters struct {
	sent, received, convergences atomic.Uint64
	converging                   atomic.Int64
	decisions                    [downing.AskLease - downing.DownOthers + 1]atomic.Uint64
	suspicions                   opaque.Pointer[[]Suspicion]
}

// decided counts a decision that names members, or asks for the lease.
func (f *counters) decided(v downing.Verdict) { f.decisions[v-downing.DownOthers].Add(1) }

func (f *counters) snapshot() Stats {
	s := Stats{
		GossipSent: f.sent.Load(), GossipReceived: f.received.Load(),
		Convergences: f.convergences.Load(), Converging: time.Duration(f.converging.Load()), Decisions: map[downing.Verdict]uint64{},
	}
	for i := range f.decisions {
		s.Decisions[downing.DownOthers+downing.Verdict(i)] = f.decisions[i].Load()
	}
	if now := opaque.Load(&f.suspicions); now != nil {
		s.Suspicions = slices.Clone(*now)
	}
	return s
}

package scenarios_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// New nodes can't reach a member, or each other, in one direction or both. They wait outside the cluster
// and report why, no process exits, and they join once the network is repaired.
func TestHalfConnectedNodesWaitOutside(t *testing.T) {
	simtest.Run(t, 4, func(w *simtest.World) {
		r := w.Rand("schedule")
		program := simtest.Clustered{Seeds: []string{"a", "b"}, Adjust: func(_ *simtest.Node, cfg *cluster.Config) { cfg.Heartbeat.MonitoredBy = 1 }}
		members := []*simtest.Node{w.Node("a", program), w.Node("b", program), w.Node("c", program)}
		w.Until("all up", time.Minute, w.AllUp(members...))
		newcomers := []*simtest.Node{w.Node("aa", program), w.Node("x", program)}
		all := slices.Concat(members, newcomers)

		from, to, admitted := newcomers, members[2:], 0
		if r.IntN(2) == 0 {
			from, to, admitted = newcomers[:1], newcomers[1:], 1
		}
		switch r.IntN(3) {
		case 0:
			w.Partition(from, to)
		case 1:
			w.OneWay(from, to)
		default:
			w.OneWay(to, from)
		}
		w.Run(time.Second)
		var processes []uint64
		for _, n := range all {
			processes = append(processes, n.UID())
		}
		w.Run(20 * time.Second)

		waiting := slices.DeleteFunc(slices.Clone(newcomers), func(n *simtest.Node) bool { return n.Cluster().Up().IsOpen() })
		require.Len(w.T(), waiting, len(newcomers)-admitted)
		require.Len(w.T(), members[0].Cluster().State().Members(), len(members)+admitted)
		for _, n := range waiting {
			require.ErrorContains(w.T(), n.Cluster().Ready(), "check that firewalls")
		}
		w.Heal()
		w.Until("all up", time.Minute, w.AllUp(all...))
		for i, n := range all {
			require.Equal(w.T(), processes[i], n.UID(), "%v has restarted", n)
		}
	})
}

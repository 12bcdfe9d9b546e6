package clustermetrics

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/testkit"
)

func TestLoadAveragesDecayByHalfInEachHalfLife(t *testing.T) {
	for title, c := range map[string]struct {
		halfLife, every time.Duration
		samples         []float64
		want            float64
	}{
		"half after the half-life":      {12 * time.Second, 12 * time.Second, []float64{1, 0}, 0.5},
		"a quarter after two":           {12 * time.Second, 24 * time.Second, []float64{1, 0}, 0.25},
		"the same in several steps":     {12 * time.Second, 6 * time.Second, []float64{1, 0, 0, 0, 0}, 0.25},
		"what doesn't change":           {12 * time.Second, 3 * time.Second, []float64{0.3, 0.3, 0.3}, 0.3},
		"a short half-life: the latest": {time.Millisecond, 3 * time.Second, []float64{1, 0.2}, 0.2},
		"a long one: the first":         {24 * time.Hour, 3 * time.Second, []float64{1, 0.2}, 1},
	} {
		all := func(x float64) Load {
			return Load{CPU: x, Memory: x, Delay: time.Duration(x * float64(time.Second)), Queue: x}
		}
		l := all(c.samples[0])
		for _, s := range c.samples[1:] {
			l = l.average(all(s), c.every, c.halfLife)
		}
		for _, got := range []float64{l.CPU, l.Memory, l.Delay.Seconds(), l.Queue} {
			require.InDelta(t, c.want, got, 0.001, title)
		}
	}
}

func TestFiguresOutOfRangeAreClamped(t *testing.T) {
	require.Equal(t, Load{CPU: 1, Delay: time.Second, Queue: 1000}, Load{CPU: 1.3, Memory: math.NaN(), Delay: time.Minute, Queue: 1e9}.clamped())
	require.Equal(t, Load{}, Load{CPU: -1, Memory: math.Inf(-1), Delay: -1}.clamped())
}

func TestRoomShrinksAsCPUMemoryAndDelayGrow(t *testing.T) {
	for title, c := range map[string]struct {
		load Load
		want float64
	}{
		"idle":                                {Load{}, 1},
		"free processors":                     {Load{CPU: 0.33}, 0.67},
		"free memory":                         {Load{Memory: 0.25}, 0.75},
		"both":                                {Load{CPU: 0.5, Memory: 0.5}, 0.25},
		"full, with memory":                   {Load{CPU: 1}, 0.01},
		"full, without":                       {Load{CPU: 1, Memory: 1}, 0.0001},
		"actors wait for a tenth of a second": {Load{Delay: 100 * time.Millisecond}, 0.5},
		"they hardly wait":                    {Load{Delay: time.Millisecond}, 0.99},
	} {
		require.InDelta(t, c.want, c.load.Room(), 1e-4, title)
	}
}

func TestFreeCPUFreeMemoryAndResponsivenessFallWithLoadButNotToZero(t *testing.T) {
	half := Load{CPU: 0.7, Memory: 0.4, Delay: 100 * time.Millisecond}
	full := Load{CPU: 1, Memory: 1, Delay: time.Second}
	for title, c := range map[string]struct {
		headroom   func(Load) float64
		half, full float64
	}{
		"processors": {Load.FreeCPU, 0.3, 0.01},
		"memory":     {Load.FreeMemory, 0.6, 0.01},
		"delay":      {Load.Responsiveness, 0.5, 0.0909},
	} {
		require.InDelta(t, 1, c.headroom(Load{}), 1e-4, title)
		require.InDelta(t, c.half, c.headroom(half), 1e-4, title)
		require.InDelta(t, c.full, c.headroom(full), 1e-4, title)
	}
}

// This test shows why Room multiplies its figures, and why Every is one second.
// With the mean of the figures, a busy node would keep more work than it can do. With a sample every
// three seconds, work would oscillate between nodes that are almost full.
func TestRoutedWorkConvergesToEachNodesShareOfFreeCapacity(t *testing.T) {
	sys := testkit.New(t, actor.Config{})
	for title, c := range map[string]struct {
		other []float64 // each node's unrelated load, as a fraction of its processors
		work  float64   // total routed work, where 1 is the capacity of one node
		first float64   // share of the work that the first node gets; the others get equal ones
	}{
		"equal nodes":                {make([]float64, 3), 2, 0.333},
		"equal nodes, almost full":   {make([]float64, 10), 9.5, 0.1},
		"one is half as free":        {[]float64{0.5, 0, 0}, 1, 0.2},
		"one is busy":                {[]float64{0.9, 0, 0}, 1.2, 0.048},
		"one is busy, the rest soon": {[]float64{0.9, 0, 0}, 1.8, 0.048},
	} {
		w := newModel(len(c.other))
		w.backlog[0] = 3 // something to recover from
		for range 600 {
			w.step(sys, c.other, c.work)
		}
		for range 60 {
			shares := w.step(sys, c.other, c.work)
			require.InDelta(t, c.first, shares[0], 0.003, title)
			for _, s := range shares[1:] {
				require.InDelta(t, (1-c.first)/float64(len(shares)-1), s, 0.003, title)
			}
			require.Less(t, slices.Max(w.backlog), 0.01, title)
		}
	}
}

// model is a cluster whose first node routes work to all.
type model struct {
	now     time.Time
	cores   []*core
	backlog []float64 // in seconds of work
}

func newModel(n int) *model {
	w := &model{backlog: make([]float64, n)}
	var nodes []membership.Node
	for i := range n {
		nodes = append(nodes, membership.Node{Addr: string(rune('a'+i)) + ":1", UID: 1})
		w.cores = append(w.cores, &core{self: nodes[i], halfLife: Config{}.halfLife(), random: rand.New(rand.NewPCG(1, uint64(i)))})
	}
	for _, c := range w.cores {
		c.setNodes(nodes)
	}
	return w
}

// step lets the nodes work until their next samples, and returns the share of each.
func (w *model) step(sys *actor.System, other []float64, work float64) (shares []float64) {
	weight, total := weigh(w.cores[0].loads(), Load.Room), 0.
	for _, c := range w.cores {
		shares = append(shares, max(weight(sys.RefAt(c.self.Addr, "/user/x")), 1e-9))
		total += shares[len(shares)-1]
	}
	every := Config{}.every()
	w.now = w.now.Add(every)
	for i, c := range w.cores {
		shares[i] /= total
		todo := w.backlog[i] + shares[i]*work*every.Seconds()
		done := min(todo, (1-other[i])*every.Seconds())
		w.backlog[i] = todo - done
		to, gossipPayload := c.sample(w.now, Load{CPU: other[i] + done/every.Seconds(), Delay: time.Duration(w.backlog[i] * float64(time.Second))})
		for _, peer := range w.cores {
			for _, n := range to {
				if peer.self == n {
					peer.merge(gossipPayload)
				}
			}
		}
	}
	return shares
}

package scenarios_test

import (
	"flag"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/ended"
	"github.com/troupe-go/troupe/internal/clustered/lifeline"
	"github.com/troupe-go/troupe/internal/clustered/remoteaccess"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit/simtest"
)

var flagFailover = flag.Bool("failover", false, "turn on the settings for failover, rejecting firewalls and dying proxies in every seed of the chaos tests")

// usesFailover reports whether a world has the settings for failover, as a third of all worlds do.
func usesFailover(w *simtest.World) bool {
	return *flagFailover || w.Rand("uses failover").IntN(3) == 0
}

// sometimesFailover adds proof of death and its faults to a swarm, if the world uses failover.
func sometimesFailover(w *simtest.World, s simtest.Swarm) simtest.Swarm {
	if usesFailover(w) {
		return s.WithFailover(w.Rand("failover"))
	}
	return s
}

// monitored is a world in which node a keeps a lifeline to node b.
type monitored struct {
	*simtest.World
	a, b    *simtest.Node
	remotes map[*simtest.Node]*remote.Remote
	keepers map[*simtest.Node]lifeline.Keeper
	proofs  int
}

func (m *monitored) boot(n *simtest.Node) (err error) {
	if m.remotes[n], err = startRemote(n); err != nil {
		return err
	}
	m.keepers[n], err = ended.Lifelines(n.System())
	if err != nil {
		return err
	}
	m.keepers[n].Enable()
	ear, err := n.System().Spawn("ear", func() actor.Actor { return actor.Func(func(*actor.Context) { m.proofs++ }) })
	actor.Subscribe[lifeline.Ended](n.System(), ear)
	return err
}

// monitor starts the two nodes; b gets the options.
func monitor(w *simtest.World, options ...simtest.NodeOption) *monitored {
	m := &monitored{World: w, remotes: map[*simtest.Node]*remote.Remote{}, keepers: map[*simtest.Node]lifeline.Keeper{}}
	m.a, m.b = w.Node("a", simtest.Boot(m.boot)), w.Node("b", append(options, simtest.Boot(m.boot))...)
	w.Run(time.Second)
	m.a.Do(func() {
		m.keepers[m.a].Keep([]lifeline.Peer{{Addr: m.b.Addr(), UID: m.b.UID()}})
		remoteaccess.Of(m.a.System()).Probe(m.b.Addr())
	})
	w.Run(10 * time.Second)
	return m
}

func TestWhichFaultsProveAnEnd(t *testing.T) {
	for title, c := range map[string]struct {
		fault  func(*monitored)
		proofs int
	}{
		"crash":     {func(m *monitored) { m.Crash(m.b) }, 1},
		"exit":      {func(m *monitored) { m.b.Exit("panic") }, 1},
		"power off": {func(m *monitored) { m.PowerOff(m.b) }, 0},
		"pause":     {func(m *monitored) { m.Pause(m.b, 0) }, 0},
		"partition": {func(m *monitored) { m.Partition(m.Side(m.a), m.Side(m.b)) }, 0},
		"sever":     {func(m *monitored) { m.Sever(m.a, m.b) }, 0},
		"forget":    {func(m *monitored) { m.Forget(m.a, m.b) }, 0},
		"reject":    {func(m *monitored) { m.Reject(m.b, 0) }, 0},
		"close":     {func(m *monitored) { m.b.Go(m.remotes[m.b].Close) }, 0},
	} {
		t.Run(title, func(t *testing.T) {
			simtest.Replay(t, func(w *simtest.World) {
				m := monitor(w)
				require.Equal(w.T(), lifeline.Direct, m.keepers[m.a].Reports()[0].State)
				c.fault(m)
				w.Run(2 * time.Minute)
				require.Equal(w.T(), c.proofs, m.proofs)
			}, 1, 2, 3)
		})
	}
}

func TestALifelineThroughAProxyProvesNothing(t *testing.T) {
	simtest.Replay(t, func(w *simtest.World) {
		m := monitor(w, simtest.BehindProxy{})
		w.KillProxy(m.b, 0)
		w.Run(2 * time.Minute)
		require.Equal(w.T(), lifeline.Indirect, m.keepers[m.a].Reports()[0].State)
		require.Zero(w.T(), m.proofs)
	}, 1, 2, 3)
}

func TestTheOracleNoticesAFalseProof(t *testing.T) {
	err := simtest.Measure(1, func(w *simtest.World) {
		s := w.Swarm()
		s.ProofOfDeath = 1
		w.SetSwarm(s)
		nodes := fleet(w, 2, simtest.Clustered{})
		w.Until("all up", time.Minute, w.AllUp(nodes...))
		alive := lifeline.Peer{Addr: nodes[1].Addr(), UID: nodes[1].UID()}
		nodes[0].Do(func() { nodes[0].System().Publish(lifeline.Ended{Peer: alive}) })
		w.Run(time.Second)
	})
	require.ErrorContains(t, err, "LL-1")
}

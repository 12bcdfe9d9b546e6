package simtest_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/lifeline"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit/simtest"
)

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
	m.keepers[n], err = actor.Extension(n.System(), func(*actor.System) (lifeline.Keeper, error) { return nil, errors.New("no keeper") })
	if err != nil {
		return err
	}
	m.keepers[n].Enable()
	ear, err := n.System().Spawn("ear", func() actor.Actor { return actor.Func(func(*actor.Context) { m.proofs++ }) })
	actor.Subscribe[lifeline.Ended](n.System(), ear)
	return err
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
		"close":     {func(m *monitored) { m.b.Go(m.remotes[m.b].Close) }, 0},
	} {
		t.Run(title, func(t *testing.T) {
			simtest.Replay(t, func(w *simtest.World) {
				m := &monitored{World: w, remotes: map[*simtest.Node]*remote.Remote{}, keepers: map[*simtest.Node]lifeline.Keeper{}}
				m.a, m.b = w.Node("a", simtest.Boot(m.boot)), w.Node("b", simtest.Boot(m.boot))
				w.Run(time.Second)
				m.a.Do(func() {
					m.keepers[m.a].Keep([]lifeline.Peer{{Addr: m.b.Addr(), UID: m.b.UID()}})
					m.remotes[m.a].Probe(m.b.Addr())
				})
				w.Run(10 * time.Second)
				require.Equal(w.T(), lifeline.Direct, m.keepers[m.a].Reports()[0].State)
				c.fault(m)
				w.Run(2 * time.Minute)
				require.Equal(w.T(), c.proofs, m.proofs)
			}, 1, 2, 3)
		})
	}
}

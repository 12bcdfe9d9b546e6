package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// maxFailover bounds the gap after a crash or a partition with the default configuration. It adds
// up the time to detect the failure, the stable time, the removal margin, and two spare seconds.
const maxFailover = 16200 * time.Millisecond

// calmService is a service on five nodes that is up and has load.
func calmService(w *simtest.World) *service {
	s := newService(w, 5)
	s.calm()
	return s
}

func (s *service) calm() {
	s.w.Until("all up", 10*time.Second, s.w.AllUp(s.nodes...))
	s.all(20*time.Second, idCount)
	s.run(4, idCount)
	s.w.Run(5 * time.Second)
}

func (s *service) oldest() *simtest.Node {
	m, ok := s.client0().Cluster().State().Oldest("")
	require.True(s.w.T(), ok)
	for _, n := range s.nodes {
		if n.Addr() == m.Addr {
			return n
		}
	}
	s.w.Failf("nobody has the address %s", m.Addr)
	return nil
}

// client0 returns a living node.
func (s *service) client0() *simtest.Node {
	for _, n := range s.nodes {
		if n.Alive() && n.Cluster() != nil && n.Cluster().Up().IsOpen() {
			return n
		}
	}
	s.w.Failf("nobody lives")
	return nil
}

func (s *service) end() {
	s.stopped = true
	s.w.Run(20 * time.Second)
	s.w.Until("nothing lives twice", time.Second, s.entities.Single())
	s.w.Until("there is one clerk", time.Second, s.clerks.Single())
	s.audit()
}

// Whichever node dies, even the oldest with the clerk and the coordinator, every
// id takes commands again within the bound.
func TestEverythingIsBackSoonAfterACrash(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	simtest.Run(t, 2, func(w *simtest.World) {
		s := calmService(w)
		s.entities.Strict, s.clerks.Strict = true, true
		victim := s.oldest()
		if w.Rand("victim").IntN(3) == 0 {
			victim = s.nodes[w.Rand("which").IntN(5)]
		}
		if w.Rand("how").IntN(2) == 0 {
			w.Crash(victim)
		} else {
			w.PowerOff(victim)
		}
		s.all(maxFailover, idCount)
		w.Restart(victim)
		w.Until("all up again", time.Minute, w.AllUp(s.nodes...))
		s.all(maxFailover, idCount)
		s.end()
	})
}

// SB-5: a minority declares a member of the majority dead, which never hears of it. The minority
// can't remove that member, so it starts nothing of what runs there.
func TestAVerdictWithoutARemovalMovesNothing(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		s := calmService(w)
		s.entities.Strict, s.clerks.Strict = true, true
		nodes := shuffled(w, s.nodes)
		judge, victim := nodes[0], nodes[2]
		w.Partition(nodes[:2], nodes[2:])
		judge.Go(func() { require.NoError(w.T(), judge.Cluster().Down(victim.Addr())) })
		w.Run(time.Second)
		m, _ := judge.Cluster().State().At(victim.Addr())
		require.Equal(w.T(), membership.Down, m.Status)
		w.Until("the minority has ended", 20*time.Second, started(nodes[:2]))
		require.True(w.T(), same(nodes[2:]))
		w.Heal()
		w.Until("all up again", time.Minute, w.AllUp(s.nodes...))
		s.all(maxFailover, idCount)
		s.end()
	})
}

// A process that is declared dead during a pause can't change anything when it wakes. It
// ends, and comes back as another incarnation.
func TestAPausedOwnerWakesUpWithoutEffect(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		s := calmService(w)
		victim := s.oldest()
		w.Pause(victim, 40*time.Second)
		// A client that tries the paused node gets no answer and times out.
		s.all(maxFailover+4*tryFor, idCount)
		w.Until("it woke, ended and came back", 90*time.Second, simtest.That(func() bool {
			return victim.Process() == 2 && victim.Alive()
		}))
		w.Until("all up again", time.Minute, w.AllUp(s.nodes...))
		s.all(maxFailover, idCount)
		s.end()
	})
}

// The nodes leave gracefully and come back, one after another. Clients always get
// answers, and there are never two instances of anything.
func TestARollingRestartUnderLoad(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	simtest.Run(t, 2, func(w *simtest.World) {
		s := calmService(w)
		s.entities.Strict, s.clerks.Strict = true, true
		for _, k := range w.Rand("order").Perm(5) {
			n := s.nodes[k]
			n.Go(func() { n.System().BeginStop("rolling restart") })
			before := n.Process()
			w.Until("it is back", time.Minute, simtest.That(func() bool { return n.Process() > before }))
			w.Until("all up again", time.Minute, w.AllUp(s.nodes...))
			s.all(5*time.Second, idCount)
		}
		s.end()
	})
}

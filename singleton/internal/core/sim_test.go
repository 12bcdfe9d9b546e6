package core

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/coresim"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// transitions lists the phases that may follow each phase. The simulation checks every change
// of phase against it.
var transitions = map[phase][]phase{
	phaseStart:          {phaseYounger, phaseBecomingOldest, phaseOldest, phaseHandingOver, phaseEnded},
	phaseYounger:        {phaseBecomingOldest, phaseOldest, phaseHandingOver, phaseEnded},
	phaseBecomingOldest: {phaseYounger, phaseOldest, phaseHandingOver, phaseEnded},
	phaseOldest:         {phaseYounger, phaseBecomingOldest, phaseWasOldest, phaseHandingOver, phaseReverted, phaseStopping, phaseEnded},
	phaseWasOldest:      {phaseHandingOver, phaseStopping, phaseEnded},
	phaseHandingOver:    {phaseStopping, phaseEnded},
	phaseReverted:       {phaseYounger, phaseBecomingOldest, phaseOldest, phaseHandingOver, phaseStopping, phaseEnded},
	phaseStopping:       {phaseEnded},
	phaseEnded:          {},
}

// simMargin is the margin of the simulated cluster. A living node that is declared dead
// learns of it sooner.
const simMargin = 3 * time.Second

// simNode is a core, the version of the membership that it has seen, and the instance that
// it runs.
type simNode struct {
	core  *Core
	node  membership.Node
	seen  int
	alive bool
	// running and epoch describe the node's instance.
	running  bool
	epoch    actor.Epoch
	left     bool // the core has emitted LeaveDone
	stopping bool // it has begun to leave
	unfit    bool // it can't write its lease
}

// sim is a cluster of cores whose membership is a list of versions. Every node sees each
// version some time after it was made. A version that removes a node is made only when all
// living nodes have seen the reason.
type sim struct {
	*coresim.Loop
	t        *testing.T
	versions [][]membership.Member
	nodes    []*simNode
	upNumber uint64
	newest   actor.Epoch
	stopLag  time.Duration
	log      []string
}

func newSim(t *testing.T, seed uint64) *sim {
	s := &sim{t: t, Loop: coresim.NewLoop(seed, 1), versions: [][]membership.Member{nil}}
	s.stopLag = time.Duration(s.Random.IntN(800)) * time.Millisecond
	s.Loss = []float64{0, 0, 0.05, 0.3}[s.Random.IntN(4)]
	s.Stale = []float64{0, 0.1, 0.5}[s.Random.IntN(3)]
	return s
}

func (s *sim) latest() []membership.Member { return s.versions[len(s.versions)-1] }

// publish creates a version of the membership, which each node sees some time later.
func (s *sim) publish(change func([]membership.Member) []membership.Member, lag time.Duration) {
	s.versions = append(s.versions, change(slices.Clone(s.latest())))
	at := len(s.versions) - 1
	for _, n := range s.nodes {
		s.After(s.Jitter(lag), func() { s.see(n, at) })
	}
}

func (s *sim) see(n *simNode, version int) {
	if !n.alive || version <= n.seen {
		return
	}
	n.seen = version
	n.core.Members(s.Now, 7, s.versions[version])
	s.carryOut(n)
}

func (s *sim) set(node membership.Node, status membership.Status) {
	s.publish(func(ms []membership.Member) []membership.Member {
		i := slices.IndexFunc(ms, func(m membership.Member) bool { return m.Node == node })
		if i < 0 {
			return ms
		}
		if status == membership.Removed {
			return slices.Delete(ms, i, i+1)
		}
		ms[i].Status = max(ms[i].Status, status)
		return ms
	}, 2*time.Second)
}

// remove removes a node when all others have seen the current version.
func (s *sim) remove(node membership.Node) {
	want := len(s.versions) - 1
	var try func()
	try = func() {
		for _, n := range s.nodes {
			if n.alive && n.node != node && n.seen < want {
				s.After(200*time.Millisecond, try)
				return
			}
		}
		s.set(node, membership.Removed)
	}
	try()
}

func (s *sim) join() *simNode {
	s.upNumber++
	n := &simNode{node: membership.Node{Addr: fmt.Sprintf("n%d:1", s.upNumber), UID: s.upNumber}, alive: true}
	n.core = New(Settings{
		Self: n.node, Margin: simMargin, Retry: time.Second, PauseMax: time.Second,
		Backoff: actor.Backoff{Min: 200 * time.Millisecond, Max: 10 * time.Second},
	})
	s.nodes = append(s.nodes, n)
	up := s.upNumber
	s.publish(func(ms []membership.Member) []membership.Member {
		return append(ms, membership.Member{Node: n.node, Status: membership.Up, UpNumber: up})
	}, 2*time.Second)
	var tick func()
	tick = func() {
		if n.alive {
			n.core.Tick(s.Now)
			if n.unfit && n.core.Oldest() {
				n.core.Unfit(s.Now)
			} else {
				n.core.Fit()
			}
			s.carryOut(n)
			s.After(200*time.Millisecond, tick)
		}
	}
	s.After(s.Jitter(200*time.Millisecond), tick)
	return n
}

// leave takes a node through Leaving, its hand-over, Exiting and removal.
func (s *sim) leave(n *simNode) {
	if n.stopping {
		return
	}
	n.stopping = true
	s.set(n.node, membership.Leaving)
	s.After(s.Jitter(3*time.Second), func() {
		if !n.alive {
			return
		}
		n.core.Leave(s.Now)
		s.carryOut(n)
	})
	var poll func()
	tries := 0
	poll = func() {
		tries++
		if !n.alive || !n.left && tries < 150 {
			if n.alive {
				s.After(100*time.Millisecond, poll)
			}
			return
		}
		require.True(s.t, n.left, "%v doesn't finish its hand-over", n.node)
		s.set(n.node, membership.Exiting)
		s.remove(n.node)
		s.After(s.Jitter(time.Second), func() { s.die(n) })
	}
	s.After(100*time.Millisecond, poll)
}

// crash kills a node. The others notice after a while.
func (s *sim) crash(n *simNode) {
	n.stopping = true
	s.die(n)
	s.After(2*time.Second+s.Jitter(3*time.Second), func() {
		s.set(n.node, membership.Down)
		s.remove(n.node)
	})
}

// cut declares a living node dead. The node finds out before the removal margin has passed.
func (s *sim) cut(n *simNode) {
	n.stopping = true
	s.set(n.node, membership.Down)
	down := len(s.versions) - 1
	s.After(s.Jitter(1500*time.Millisecond), func() { s.see(n, down) })
	s.remove(n.node)
}

func (s *sim) die(n *simNode) {
	n.alive = false
	n.running = false
}

func (s *sim) carryOut(n *simNode) {
	for _, e := range n.core.Take() {
		switch e := e.(type) {
		case Send:
			s.send(n.node, e.To, e.Msg)
		case StartInstance:
			s.start(n, e.Epoch)
		case StopInstance:
			if !n.running { // a hand-over between two instances
				n.core.Stopped(s.Now)
				defer s.carryOut(n)
				continue
			}
			lag := s.Jitter(s.stopLag)
			if e.Now {
				lag = min(lag, 500*time.Millisecond)
			}
			s.After(lag, func() { s.stopped(n) })
		case CheckFitness:
			s.After(s.Jitter(time.Second), func() {
				if n.alive {
					s.send(n.node, e.For, Fitness{From: n.node, Fit: !n.unfit})
				}
			})
		case LeaveDone:
			n.left = true
		case PhaseChanged:
			s.log = append(s.log, fmt.Sprintf("%v %v %v->%v", s.Now.Sub(time.Unix(1000, 0)), n.node.Addr, e.From, e.To))
			require.Contains(s.t, transitions[e.From], e.To, "%v -> %v\n%v", e.From, e.To, s.log)
		}
	}
}

// send delivers a message. It may get lost, come late or twice, and be overtaken.
func (s *sim) send(from, to membership.Node, msg any) {
	s.Send(from.Addr+">"+to.Addr, 300*time.Millisecond, func() { s.deliver(to, msg) })
}

func (s *sim) stopped(n *simNode) {
	if n.alive && n.running {
		n.running = false
		n.core.Stopped(s.Now)
		s.carryOut(n)
	}
}

func (s *sim) deliver(to membership.Node, msg any) {
	for _, n := range s.nodes {
		if n.node == to && n.alive {
			n.core.Message(s.Now, msg)
			s.carryOut(n)
		}
	}
}

// start checks that no other instance runs, and that epochs grow.
func (s *sim) start(n *simNode, epoch actor.Epoch) {
	for _, o := range s.nodes {
		require.False(s.t, o.running, "%v runs while %v starts\n%v", o.node, n.node, s.log)
	}
	require.True(s.t, s.newest.Older(epoch), "%v after %v", epoch, s.newest)
	s.newest = epoch
	n.running, n.epoch = true, epoch
}

func (s *sim) runners() (runners, able []*simNode) {
	for _, n := range s.nodes {
		if n.running {
			runners = append(runners, n)
		}
		if n.alive && !n.stopping {
			able = append(able, n)
		}
	}
	return runners, able
}

// Nodes join, leave, crash and are wrongly declared dead, at random. At most one instance may run,
// epochs must grow, and in the end the oldest host must have the instance and keep it.
func TestAtMostOneInstanceUnderRandomHistories(t *testing.T) {
	for seed := range uint64(short.Count(1000)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := newSim(t, seed)
			for range 1 + s.Random.IntN(4) {
				s.join()
			}
			s.Run(3 * time.Second)
			for range 3 + s.Random.IntN(8) {
				s.disturb()
				s.Run(s.Jitter(6 * time.Second))
			}
			if _, able := s.runners(); len(able) == 0 {
				s.join()
			}
			s.Run(40 * time.Second)
			runners, able := s.runners()
			require.Len(t, runners, 1, "one instance runs in the end: %v", s.log)
			require.Equal(t, able[0], runners[0], "it is on the oldest")
			at := runners[0].epoch
			s.join()
			s.Run(10 * time.Second)
			require.Equal(t, at, s.newest, "a younger host changes nothing")
		})
	}
}

// The same random histories, with hosts that become unfit. In the end one instance runs on a fit host,
// and every proxy finds it.
func TestUnfitHostsYieldSafely(t *testing.T) {
	yields := 0
	for seed := range uint64(short.Count(300)) {
		s := newSim(t, seed)
		for range 2 + s.Random.IntN(4) {
			s.join()
		}
		for range 3 + s.Random.IntN(8) {
			runners, able := s.runners()
			for _, n := range able {
				n.unfit = s.Random.IntN(4) == 0 || slices.Contains(runners, n) && s.Random.IntN(3) > 0
			}
			s.Run(s.Jitter(10 * time.Second))
			if s.Random.IntN(2) == 0 {
				s.disturb()
			}
		}
		s.join()
		s.Run(2 * time.Minute)
		runners, able := s.runners()
		require.Len(t, runners, 1, "seed %d: %v", seed, s.log)
		require.False(t, runners[0].unfit, "seed %d: %v", seed, s.log)
		for _, n := range able {
			n.core.Want(s.Now, true)
			yields += int(n.core.ranks[n.node].Round)
		}
		s.Run(time.Minute)
		for _, n := range able {
			host, _ := n.core.Location()
			require.Equal(t, runners[0].node, host, "seed %d: the proxy of %v", seed, n.node)
		}
	}
	require.Greater(t, yields, short.Count(100))
}

// move moves the instance to a random host.
func (s *sim) move() (to *simNode) {
	runners, _ := s.runners()
	if len(runners) == 0 {
		return nil
	}
	var reached []*simNode
	for _, host := range runners[0].core.Destinations() {
		n := s.nodes[slices.IndexFunc(s.nodes, func(n *simNode) bool { return n.node == host })]
		reached = append(reached, n)
	}
	if len(reached) == 0 {
		return nil
	}
	to = reached[s.Random.IntN(len(reached))]
	require.True(s.t, runners[0].core.MoveTo(s.Now, to.node))
	s.carryOut(runners[0])
	return to
}

// The same random histories, with moves of the instance to other hosts.
func TestMovesKeepOneInstance(t *testing.T) {
	moves := 0
	for seed := range uint64(short.Count(150)) {
		s := newSim(t, seed)
		for range 2 + s.Random.IntN(5) {
			s.join()
		}
		for range 5 + s.Random.IntN(10) {
			if s.move() != nil {
				moves++
			}
			s.Run(s.Jitter(3 * time.Second))
			if s.Random.IntN(3) == 0 {
				s.disturb()
			}
		}
		s.join()
		s.Run(2 * time.Minute)
		runners, able := s.runners()
		require.Len(t, runners, 1, "seed %d: %v", seed, s.log)
		for _, n := range able {
			n.core.Want(s.Now, true)
		}
		s.Run(time.Minute)
		for _, n := range able {
			host, _ := n.core.Location()
			require.Equal(t, runners[0].node, host, "seed %d: the proxy of %v", seed, n.node)
		}
	}
	require.Greater(t, moves, short.Count(200))
}

func TestAMoveStartsNoInstanceOnItsWay(t *testing.T) {
	for seed := range uint64(short.Count(20)) {
		s := newSim(t, seed)
		s.Loss, s.Stale = 0, 0
		for range 6 {
			s.join()
		}
		s.Run(10 * time.Second)
		const moves = 10
		for range moves {
			to := s.move()
			s.Run(4 * time.Second)
			require.True(t, to.running, "seed %d: %v", seed, s.log)
		}
		var starts uint64
		for _, n := range s.nodes {
			starts += n.core.starts
		}
		require.EqualValues(t, 1+moves, starts, "seed %d", seed)
	}
}

func (s *sim) disturb() {
	runners, able := s.runners()
	pick := func() *simNode {
		if len(runners) > 0 && s.Random.IntN(2) == 0 && !runners[0].stopping {
			return runners[0]
		}
		return able[s.Random.IntN(len(able))]
	}
	if len(able) == 0 {
		s.join()
		return
	}
	switch s.Random.IntN(6) {
	case 0:
		s.join()
	case 1:
		s.leave(pick())
	case 2:
		s.crash(pick())
	case 3:
		s.cut(pick())
	case 4: // several at once
		for _, n := range able[:1+s.Random.IntN(len(able))] {
			s.leave(n)
		}
	case 5:
		if len(runners) > 0 {
			s.stopped(runners[0]) // it stops by itself
		}
	}
}

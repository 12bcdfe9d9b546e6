package core

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/short"
)

var histories = flag.Uint64("histories", 100, "how many random histories each test of them tries")

func (s *sim) able(proxies bool) []*simNode {
	var all []*simNode
	for _, n := range s.nodes {
		if n.alive && !n.going && (proxies || !n.proxy) {
			all = append(all, n)
		}
	}
	return all
}

// settle waits until nothing moves, then checks that all shards run and are balanced.
func (s *sim) settle() {
	s.Loss, s.Stale = 0, 0
	if len(s.able(false)) == 0 {
		s.join(false)
	}
	s.Run(120 * time.Second)
	s.quiet = true
	for shard := range uint32(simShards) {
		for _, n := range s.able(true) {
			s.tell(n, shard)
		}
	}
	s.Run(20 * time.Second)
	for _, n := range s.able(true) {
		s.require(len(n.lingerGroups) == 0, "seed %d: %v still has linger groups", s.seed, n.node)
		for i, slot := range n.slots {
			s.require(!slot.hosted || len(slot.awaits) == 0, "seed %d: shard %d at %v awaits %v", s.seed, i, n.node, slot.awaits)
			s.require(len(slot.held) == 0, "seed %d: %d messages for %d wait at %v; %+v", s.seed, len(slot.held), i, n.node, n.region.places[i])
		}
	}
	least, most, all := simShards, 0, 0
	for _, n := range s.able(false) {
		hosted := 0
		for i := range n.slots {
			if s.runs(n, uint32(i)) {
				hosted++
			}
		}
		all += hosted
		least, most = min(least, hosted), max(most, hosted)
	}
	s.require(all == simShards, "seed %d: %d shards run", s.seed, all)
	s.require(most-least <= 1, "seed %d: from %d to %d shards at a region", s.seed, least, most)
	for _, n := range s.able(true) {
		c, ok := n.region.Coordinator()
		s.require(ok && c == s.able(false)[0].node, "seed %d: %v knows coordinator %v", s.seed, n.node, c)
	}
}

func (s *sim) begin() {
	s.watchSingleton()
	for i := range 2 + s.Random.IntN(4) {
		s.join(i == 2)
	}
	s.Run(3 * time.Second)
	s.traffic()
	s.Run(5 * time.Second)
}

// Nodes join and leave, coordinators are replaced, and protocol messages get lost. No user message may
// be lost.
func TestNoMessageIsLostWhileNobodyDies(t *testing.T) {
	for seed := range short.Count(*histories) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := newSim(t, seed)
			s.Loss = []float64{0, 0.02, 0.2}[s.Random.IntN(3)]
			s.Stale = []float64{0, 0.05, 0.4}[s.Random.IntN(3)]
			s.begin()
			for range 3 + s.Random.IntN(6) {
				hosts := s.able(false)
				switch s.Random.IntN(5) {
				case 0, 1:
					s.join(s.Random.IntN(4) == 0)
				case 2:
					if len(hosts) > 1 {
						s.leave(hosts[s.Random.IntN(len(hosts))])
					}
				case 3:
					for _, n := range hosts[:s.Random.IntN(max(1, len(hosts)))] {
						s.leave(n)
					}
				case 4:
					s.restartCoordinator()
				}
				s.Run(s.Jitter(12 * time.Second))
			}
			s.settle()
			s.Run(10 * time.Second)
			s.Clear()
			s.require(s.lost == 0, "seed %d: %d lost", seed, s.lost)
			require.InDelta(t, s.total, s.done, 40, "only messages on their way aren't handled yet")
		})
	}
}

// Nodes also crash, and are wrongly declared dead. The test checks that each shard has one host, that epochs
// grow, that messages stay in order, and that there is progress.
func TestEachShardHasOneOwnerUnderRandomHistories(t *testing.T) {
	for seed := range short.Count(*histories) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := newSim(t, seed)
			s.Loss = []float64{0, 0.02, 0.2}[s.Random.IntN(3)]
			s.Stale = []float64{0, 0.05, 0.4}[s.Random.IntN(3)]
			s.begin()
			for range 3 + s.Random.IntN(8) {
				hosts := s.able(false)
				if len(hosts) == 0 {
					s.join(false)
					continue
				}
				n := hosts[s.Random.IntN(len(hosts))]
				switch s.Random.IntN(6) {
				case 0:
					s.join(s.Random.IntN(4) == 0)
				case 1:
					s.leave(n)
				case 2:
					s.crash(n)
				case 3:
					s.cut(n)
				case 4:
					s.restartCoordinator()
				case 5:
					s.crash(hosts[0]) // the coordinator's node
				}
				s.Run(s.Jitter(10 * time.Second))
			}
			s.settle()
		})
	}
}

// Shards move to a node that joins, and away from one that leaves. The test repeats this history
// for each message that the coordinator gets, and crashes its node at that message.
func TestTheCoordinatorMayDieAtEveryMessage(t *testing.T) {
	short.Skip(t, "it searches many cases")
	run := func(fatal int) int {
		s := newSim(t, 7)
		s.watchSingleton()
		for range 3 {
			s.join(false)
		}
		s.Run(3 * time.Second)
		s.traffic()
		s.Run(5 * time.Second)
		before := s.heard
		if fatal > 0 {
			s.fatal = before + fatal
		}
		s.join(false)
		s.Run(12 * time.Second)
		s.leave(s.nodes[1])
		s.Run(5 * time.Second)
		heard := s.heard - before
		s.settle()
		return heard
	}
	messages := run(0)
	require.Greater(t, messages, 50)
	for fatal := range messages {
		run(fatal + 1)
	}
	t.Logf("%d messages", messages)
}

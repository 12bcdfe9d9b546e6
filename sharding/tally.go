package sharding

import (
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// The coordinators of all types with one role run on the same node, the oldest. They share a tally of their shards
// there, so that they don't all give their odd shards to the same hosts. Daemons have a tally of their own, because a
// worker and a shard of entities aren't comparable. So have the types with LeaseFailover: a short pause moves their shards,
// and entities without a journal would lose their memory if they made up for that.

// tallies is the extension of a system with its tallies.
type tallies struct{ entities, workers, failover tally }

// tally is safe for concurrent use.
type tally struct {
	mu     sync.Mutex
	shards map[membership.Node]int
	turnAt time.Time
}

// turnEvery is long enough for a shard to move and to be counted at its new host.
const turnEvery = time.Second

// tallyEntry is the part of one coordinator, and implements core.Others. It belongs to that coordinator's turn.
type tallyEntry struct {
	*tally
	hosts []Host
	own   map[membership.Node]int
}

func newTallyEntry(sys *actor.System, daemon, failover bool) *tallyEntry {
	all, err := actor.Extension(sys, func(*actor.System) (*tallies, error) { return &tallies{}, nil })
	if err != nil { // the system has ended
		all = &tallies{}
	}
	switch {
	case daemon:
		return &tallyEntry{tally: &all.workers}
	case failover:
		return &tallyEntry{tally: &all.failover}
	}
	return &tallyEntry{tally: &all.entities}
}

// set replaces the coordinator's shares.
func (e *tallyEntry) set(hosts []Host) {
	if slices.Equal(hosts, e.hosts) {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, h := range e.hosts {
		e.add(h.Node, -h.Shards)
	}
	e.hosts, e.own = slices.Clone(hosts), make(map[membership.Node]int, len(hosts))
	for _, h := range hosts {
		e.own[h.Node] = h.Shards
		e.add(h.Node, h.Shards)
	}
}

// add changes the sum of a node. The caller holds the lock.
func (t *tally) add(n membership.Node, shards int) {
	if t.shards == nil {
		t.shards = map[membership.Node]int{}
	}
	t.shards[n] += shards
	if t.shards[n] == 0 {
		delete(t.shards, n)
	}
}

func (e *tallyEntry) Shards(hosts []Host) []int {
	e.mu.Lock()
	defer e.mu.Unlock()
	others := make([]int, len(hosts))
	for i, h := range hosts {
		others[i] = e.shards[h.Node] - e.own[h.Node]
	}
	return others
}

func (t *tally) TakeTurn(now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Before(t.turnAt) {
		return false
	}
	t.turnAt = now.Add(turnEvery)
	return true
}

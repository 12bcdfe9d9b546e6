package sharding

import (
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// The coordinators of all entity types with the same role run on the same node, the oldest. They
// share a tally of the shards per host, so that the shards that don't divide evenly aren't all
// given to the same hosts.
//
// Daemons have a separate tally, because a worker isn't comparable to a shard of entities. Types
// with LeaseFailover have one too. A short pause moves their shards, and if other types moved to
// compensate, entities without a journal would lose their state.

// tallies holds an actor system's shard totals per host, separately for ordinary entities, daemons,
// and entities with LeaseFailover.
type tallies struct{ entities, workers, failover tally }

// tally counts the shards on each host over several entity types. It is safe for concurrent use.
type tally struct {
	mu         sync.Mutex
	shards     map[membership.Node]int
	nextMoveAt time.Time
}

// balanceTotalsEvery is the minimum interval between two moves that balance the hosts' shard totals
// over all entity types. It is long enough for a shard to move and be counted at its new host.
const balanceTotalsEvery = time.Second

// tallyEntry is one coordinator's contribution to the shard totals per host, and implements
// core.Others. It is used only during that coordinator's turn.
type tallyEntry struct {
	*tally
	hosts []Host
	own   map[membership.Node]int
}

func newTallyEntry(sys *actor.System, daemon, failover bool) *tallyEntry {
	all, err := actor.Extension(sys, func(*actor.System) (*tallies, error) { return &tallies{}, nil })
	if err != nil { // timed out while another goroutine was creating the extension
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

// set replaces this coordinator's contribution to the totals with the shard counts in hosts.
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

// add adds shards, which may be negative, to the total of node n. The caller must hold t.mu.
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
	if now.Before(t.nextMoveAt) {
		return false
	}
	t.nextMoveAt = now.Add(balanceTotalsEvery)
	return true
}

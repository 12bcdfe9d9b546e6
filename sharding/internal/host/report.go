package host

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// RouteState describes the route of a shard.
type RouteState struct {
	Closed, Open bool
	Target       actor.PID // the inbox that messages go to; zero if they stay on this node
	Buffered     int

	// The rest is zero unless this node hosts the shard.
	Hosted, Stopping, WaitsForLease bool
	Entities                        int
	Epoch                           actor.Epoch
}

// Route returns the state of a shard's route.
func (t *Table) Route(shard uint32) RouteState {
	r := &t.routes[shard]
	r.mu.Lock()
	defer r.mu.Unlock()
	state := RouteState{Closed: r.closed, Open: r.open, Target: r.target, Buffered: r.queue.Len()}
	if s := r.local; s != nil {
		state.Hosted, state.Stopping, state.WaitsForLease = true, s.stopping, !s.mayRun()
		state.Entities, state.Epoch = s.records.len(), s.epoch
	}
	return state
}

// Wanted reports whether messages wait for the home of a shard.
func (t *Table) Wanted(shard uint32) bool {
	r := &t.routes[shard]
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.queue.Len() > 0
}

// EntityIDs returns the sorted ids of the entities of a hosted shard.
func (t *Table) EntityIDs(shard uint32) (ids []string) {
	t.withHosted(shard, func(s *entitySet) {
		ids = append([]string{}, s.ids(func(*record) bool { return true })...)
	})
	return ids
}

// Stuck returns the sorted ids of entities on this node that are in the middle of a turn.
// Call it when all entities should have stopped: those that are left can't be stopped.
func (t *Table) Stuck() (ids []string) {
	for i := range t.routes {
		t.withHosted(uint32(i), func(s *entitySet) { ids = append(ids, s.ids(inTurn)...) })
	}
	slices.Sort(ids)
	return ids
}

// Stats has the fields of sharding.Stats, which documents them.
type Stats struct {
	Shards, Entities, Waiting                 int
	Delivered                                 uint64
	Activated, Passivated, Failed             uint64
	ShardsStarted, ShardsStopped, ShardsStuck uint64
	Homes                                     uint64
	FindingHomes                              time.Duration
	HandOffs                                  uint64
	HandingOff                                time.Duration
}

// Stats returns the current figures.
func (t *Table) Stats() Stats {
	c := &t.counters
	stats := Stats{
		Waiting: t.Waiting(), Activated: c.activated.Load(), Passivated: c.passivated.Load(), Failed: c.failed.Load(),
		ShardsStarted: c.shardsStarted.Load(), ShardsStopped: c.shardsStopped.Load(), ShardsStuck: c.shardsStuck.Load(),
		Homes: c.homes.Load(), FindingHomes: time.Duration(c.findingHomes.Load()),
		HandOffs: c.handOffs.Load(), HandingOff: time.Duration(c.handingOff.Load()),
	}
	for i := range t.routes {
		r := &t.routes[i]
		r.mu.Lock()
		stats.Delivered += r.delivered
		if r.local != nil {
			stats.Shards++
			stats.Entities += r.local.records.len()
		}
		r.mu.Unlock()
	}
	return stats
}

// StoreErr returns an error if the store of remembered entities has been failing for long.
func (t *Table) StoreErr() error { return t.store.lastingErr() }

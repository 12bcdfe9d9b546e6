package host

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/sharding/internal/core"
)

// Route returns the state of a shard's route.
func (t *Table) Route(shard uint32) RouteState { return t.routes[shard].describe() }

// Wanted reports whether messages wait for the home of a shard.
func (t *Table) Wanted(shard uint32) bool { return t.routes[shard].wantsHome() }

// IsHolding reports whether messages wait for a suspected host, or for its successor.
func (t *Table) IsHolding() (holding bool) {
	for i := 0; i < len(t.routes) && !holding && t.exempt.Load() != 0; i++ {
		holding = t.routes[i].status().holding
	}
	return holding
}

// IsPacing reports whether buffered messages wait for a connection.
func (t *Table) IsPacing() bool { return t.gauges.Paced.Load() > 0 }

// EntityIDs returns the sorted ids of a shard's entities, or nil if this node doesn't host the shard.
func (t *Table) EntityIDs(shard uint32) (ids []string) {
	t.routes[shard].withHosted(func(s *entitySet) { ids = append([]string{}, s.ids(func(*record) bool { return true })...) })
	return ids
}

// Stuck returns the sorted ids of the entities on this node that are in the middle of a turn. Call
// it when all entities should have stopped: those that are left can't be stopped.
func (t *Table) Stuck() (ids []string) {
	t.eachSet(func(s *entitySet) { ids = append(ids, s.ids(inTurn)...) })
	slices.Sort(ids)
	return ids
}

// maxNamed is the number of entities that a [NeverIdle] lists by id.
const maxNamed = 3

// NeverIdle returns the entities that linger on this node without a deadline, and whose shards began
// to move no later than beganBy.
func (t *Table) NeverIdle(beganBy time.Time) (all []NeverIdle) {
	t.eachSet(func(s *entitySet) {
		if !s.handOff.Lingers() {
			return
		}
		ids := s.ids(func(r *record) bool { return hasActor(r) && !s.mover.moveOf(r).IsForced() })
		if len(ids) > 0 && !s.handOff.Began().After(beganBy) {
			all = append(all, NeverIdle{Shard: s.number, Count: uint32(len(ids)), IDs: ids[:min(len(ids), maxNamed)]})
		}
	})
	return all
}

// Stats has some fields of sharding.Stats, which documents them.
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

// Stats returns the current statistics.
func (t *Table) Stats() Stats {
	c := &t.counters
	stats := Stats{
		Waiting: t.Waiting(), Activated: c.activated.Load(), Passivated: c.passivated.Load(), Failed: c.failed.Load(),
		ShardsStarted: c.shardsStarted.Load(), ShardsStopped: c.shardsStopped.Load(), ShardsStuck: c.shardsStuck.Load(),
		Homes: c.homes.Load(), FindingHomes: time.Duration(c.findingHomes.Load()),
		HandOffs: c.handOffs.Load(), HandingOff: time.Duration(c.handingOff.Load()),
	}
	for i := range t.routes {
		stats.Delivered += t.routes[i].status().delivered
	}
	t.eachSet(func(s *entitySet) {
		if !s.handOff.Lingers() {
			stats.Shards++
		}
		stats.Entities += s.records.len()
	})
	return stats
}

// AskStats returns the statistics of the asks that this node sends to the entities.
func (t *Table) AskStats() *asks.Stats { return t.asks }

// StoreErr returns an error if the store of remembered entities has been failing for a long time.
func (t *Table) StoreErr() error { return t.store.lastingErr() }

// TakeStarts describes the starts of entities since the last call.
func (t *Table) TakeStarts() core.Starts { return t.starts.take(int(t.counters.running.Load())) }

// Usage describes the load that a hosted shard puts on its node.
type Usage struct {
	Entities int
	// Busy is the time that the entities have spent in Receive since the last call of TakeUsage.
	Busy time.Duration
}

// TakeUsage returns the usage of a shard, or zero if this node doesn't host the shard.
func (t *Table) TakeUsage(shard uint32) (u Usage) {
	t.routes[shard].withHosted(func(s *entitySet) { u = Usage{Entities: s.records.len(), Busy: time.Duration(s.busyTime.Swap(0))} })
	return u
}

// maxBusyScan is the number of entities above which BusyShards returns nothing, because it would
// take too long to examine each entity's actor.
const maxBusyScan = 100_000

// BusyShards returns the hosted shards in which an entity has background work.
func (t *Table) BusyShards() (busy []uint32) {
	if t.counters.running.Load() > maxBusyScan {
		return nil
	}
	t.eachHosted(func(s *entitySet) {
		if s.any(func(r *record) bool { return t.visitor.IsWorking(r.pid) && !t.visitor.IsAwaiting(r.pid) }) {
			busy = append(busy, s.number)
		}
	})
	return busy
}

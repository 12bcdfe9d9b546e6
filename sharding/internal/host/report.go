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
	return r.queue.Len() > 0 || r.bridge.kept.IsWaiting()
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
		r := &t.routes[i]
		r.mu.Lock()
		for _, s := range r.sets() {
			ids = append(ids, s.ids(inTurn)...)
		}
		r.mu.Unlock()
	}
	slices.Sort(ids)
	return ids
}

// sets returns the hosted shard and the remnants. The caller holds the lock.
func (r *route) sets() []*entitySet {
	if r.local == nil {
		return r.lingerGroups
	}
	return append(slices.Clone(r.lingerGroups), r.local)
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
		}
		for _, s := range r.sets() {
			stats.Entities += s.records.len()
		}
		r.mu.Unlock()
	}
	return stats
}

// StoreErr returns an error if the store of remembered entities has been failing for long.
func (t *Table) StoreErr() error { return t.store.lastingErr() }

// TakeStarts returns the starts since the last call.
func (t *Table) TakeStarts() Starts {
	s := &t.starts
	s.mu.Lock()
	defer s.mu.Unlock()
	observed := s.Starts
	observed.Running = int(t.counters.running.Load())
	s.Starts = Starts{Pending: s.Pending}
	return observed
}

// measureBusyTime is the interceptor of entities whose shards are placed by their load.
func (s *entitySet) measureBusyTime(ctx *actor.Context, msg any, next func(any)) {
	began := ctx.Now()
	next(msg)
	s.busyTime.Add(int64(ctx.Now().Sub(began)))
}

// Usage is what a hosted shard takes of its node.
type Usage struct {
	Entities int
	// Busy is the time that the entities have spent in Receive since the last call of TakeUsage.
	Busy time.Duration
}

// TakeUsage returns the usage of a shard, or zero if this node doesn't host the shard.
func (t *Table) TakeUsage(shard uint32) (u Usage) {
	t.withHosted(shard, func(s *entitySet) {
		u = Usage{Entities: s.records.len(), Busy: time.Duration(s.busyTime.Swap(0))}
	})
	return u
}

// maxBusyScan is the number of entities up to which a node looks for long work. The look reads the actor of each entity.
const maxBusyScan = 100_000

// BusyShards returns the hosted shards in which an entity has work in the background.
func (t *Table) BusyShards() (busy []uint32) {
	if t.counters.running.Load() > maxBusyScan {
		return nil
	}
	for shard := range uint32(len(t.routes)) {
		t.withHosted(shard, func(s *entitySet) {
			for r := range s.records.all() {
				if t.visitor.IsWorking(r.pid) && !t.visitor.IsAwaiting(r.pid) {
					busy = append(busy, shard)
					return
				}
			}
		})
	}
	return busy
}

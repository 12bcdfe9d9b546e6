package core

import (
	"maps"
	"slices"
	"time"
)

// gentleBatches limits a rebalance to 1/gentleBatches of all shards per batch, while moved entities
// are slow to recover.
const gentleBatches = 40

// rebalance starts the next batch of voluntary moves, if one is due. Consecutive batches form a
// round, which ends when the strategy chooses no more shards. No shard moves twice in a round.
func (c *Coordinator) rebalance(now time.Time) {
	if !c.inRound && now.Before(c.rebalanceAt) || c.isBatchInProgress() {
		return
	}
	first := !c.inRound
	if first {
		clear(c.round)
		c.rebalanceAt = now.Add(c.RebalanceEvery)
	}
	c.inRound = false
	if !c.stable() {
		c.probeUnregistered(now)
		return
	}
	owners := c.movable(now)
	chosen, why := c.chooseMoves(now, owners)
	if c.Gentle && (first || slices.ContainsFunc(c.hostPeers, func(p *peer) bool { return p.recovers })) {
		chosen = chosen[:min(len(chosen), max(1, c.owned/gentleBatches))]
	}
	moves := map[int][]uint32{}
	for _, id := range chosen {
		if id < 0 || id >= len(owners) || owners[id] < 0 {
			continue
		}
		moves[owners[id]] = append(moves[owners[id]], uint32(id))
		owners[id], c.round[uint32(id)] = -1, true
	}
	for i, p := range slices.Clone(c.hostPeers) {
		if len(moves[i]) > 0 {
			c.inRound = true
			c.begin(now, p, moves[i], why)
		}
	}
}

// chooseMoves returns the shards to move in the next batch, and the reason. owners holds the index
// of each shard's host, or -1 if the shard can't move.
func (c *Coordinator) chooseMoves(now time.Time, owners []int) ([]int, Reason) {
	if operatorMoves := c.operatorMoves(now, owners); len(operatorMoves) > 0 {
		return operatorMoves, ByOperator
	}
	hosts := c.forRebalance(now)
	switch s := c.Strategy.(type) {
	case LeastShards:
		if moves := s.rebalance(owners, hosts, c.othersOn(hosts), c.busyShards()); len(moves) > 0 {
			return moves, ForBalance
		}
		return c.evenOut(now, owners, hosts), ForAllTypes
	case LeastLoad:
		if c.knowsLoads(s) {
			return c.movesByLoad(now, s, owners, hosts), ForLoad
		}
	}
	return c.Strategy.Rebalance(slices.Clone(owners), hosts), ForBalance
}

// busyShards returns the shards whose entities have long-running work, and would linger if the
// shard moved.
func (c *Coordinator) busyShards() map[int]bool {
	busy := map[int]bool{}
	for _, p := range c.hostPeers {
		for _, id := range p.busy {
			busy[int(id)] = true
		}
	}
	return busy
}

// operatorMoves returns the shards that aren't on the host that an operator has chosen.
func (c *Coordinator) operatorMoves(now time.Time, owners []int) (ids []int) {
	for _, id := range slices.Sorted(maps.Keys(c.chosen)) {
		if id < c.Shards && owners[id] >= 0 && c.choice(now, id, c.hosts) >= 0 {
			ids = append(ids, int(id))
		}
	}
	return ids
}

// evenOut balances the hosts' total shard counts over all entity types. It returns at most one
// shard, from a host that has clearly more shards in total than another host, and exactly one more
// of this type. Moving that shard leaves this type as balanced as before.
func (c *Coordinator) evenOut(now time.Time, owners []int, hosts []Host) []int {
	others := c.othersOn(hosts)
	if len(others) == 0 || !equalWeights(hosts) || slices.ContainsFunc(hosts, isOutdated) {
		return nil
	}
	from, to := mostLoaded(hosts, others), leastLoaded(hosts, others)
	fuller, emptier := hosts[from].Shards+others[from], hosts[to].Shards+others[to]
	shards := idleFirst(len(owners), c.busyShards())
	at := slices.IndexFunc(shards, func(id int) bool { return owners[id] == from })
	if hosts[from].Shards != hosts[to].Shards+1 || fuller-emptier < max(2, fuller/8) || at < 0 {
		return nil
	}
	if !c.Others.TakeTurn(now) {
		c.rebalanceAt = now
		return nil
	}
	return []int{shards[at]}
}

// isBatchInProgress reports whether the next batch of moves must wait, because the previous shards are
// still moving or their entities are still recovering.
func (c *Coordinator) isBatchInProgress() bool {
	isOpen := func(g pending) bool {
		s := &c.shards[g.grant.Shard]
		return s.owner != nil && s.owner.registered && !s.started
	}
	return slices.ContainsFunc(c.handOffs, func(h *handOff) bool { return !h.slow }) ||
		c.inRound && slices.ContainsFunc(c.grants, isOpen) ||
		slices.ContainsFunc(c.order, func(p *peer) bool { return p.registered && p.warming })
}

// stable reports whether rebalancing is allowed: all regions are reachable, all hosts are Up and
// registered, and the cluster isn't shutting down.
func (c *Coordinator) stable() bool {
	for _, m := range c.roster.Hosts() {
		p := c.peers[m.Node]
		if !m.Status.IsUp() || m.Status.Closing() || c.unreachable[m.Node] || (p == nil || !p.registered) && c.absent[m.Node] == "" {
			return false
		}
	}
	return c.reachesAll()
}

// reachesAll reports whether all registered regions are reachable, and so could confirm a hand-off.
func (c *Coordinator) reachesAll() bool {
	for n := range c.unreachable { //det:ok any one decides
		if p := c.peers[n]; p != nil && p.registered {
			return false
		}
	}
	return true
}

// movable returns, for each shard, the index of its host in c.hosts, or -1 if rebalancing may not
// move the shard now.
func (c *Coordinator) movable(now time.Time) []int {
	owners := make([]int, len(c.shards))
	for id := range c.Shards {
		owners[id] = -1
		if s := &c.shards[id]; s.stays() && c.counts(id) && !c.round[id] && c.obstacle(now, id) == NoObstacle {
			owners[id] = s.owner.host
		}
	}
	return owners
}

// obstacle returns the reason why rebalancing must not move shard id, or NoObstacle.
func (c *Coordinator) obstacle(now time.Time, id uint32) Obstacle {
	s := &c.shards[id]
	switch {
	case now.Before(c.stuck[id].until):
		return Stuck
	case len(s.lingerGroups) >= maxLingerGroups:
		return Lingering
	case s.owner.host >= 0 && c.choice(now, id, c.hosts) == s.owner.host:
		return Pinned
	}
	return NoObstacle
}

// probeUnregistered probes the hosts that were unregistered at two consecutive rebalance checks, to
// find out whether they have a region at all. A member without one, such as a lighthouse, must not
// block rebalancing.
func (c *Coordinator) probeUnregistered(now time.Time) {
	before := c.unregistered
	c.unregistered = c.missing(now)
	c.query(slices.DeleteFunc(before, func(n Node) bool { return !slices.Contains(c.unregistered, n) }))
}

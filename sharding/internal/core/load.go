package core

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// LeastLoad moves shards by their measured load, until no host has much more or much less load for its weight than
// the others. It is for types whose entities differ widely, so that equal numbers of shards aren't equal work. While
// there is hardly any load, or a host doesn't measure its load, the numbers of shards decide as with [LeastShards].
// Set it on all hosts. The zero value is ready to use.
type LeastLoad struct {
	// Memory makes the load of a shard the number of its running entities, which stands for their memory. By default
	// the load is the time that the entities spend in Receive, which costs two readings of the clock for each message.
	Memory bool
	// Churn is the fraction of all shards that may move for their load in a minute, above 0 and up to 1. Default 0.25.
	// With a higher value, the hosts follow a change of the load sooner, but more entities have to recover.
	Churn float64
}

// Allocate returns the host with the fewest shards for its weight. The coordinator calls it if the load is unknown.
func (LeastLoad) Allocate(shard int, hosts []Host) int { return LeastShards{}.Allocate(shard, hosts) }

// Rebalance returns the moves of [LeastShards]. The coordinator calls it while the load is unknown.
func (LeastLoad) Rebalance(owners []int, hosts []Host) []int {
	return LeastShards{}.Rebalance(owners, hosts)
}

// The limits below are multiples of the mean load. Their distance, and the least gain of a plan, make the shards
// come to rest although the measurements vary.
const (
	excessiveLoad = 1.15 // of a host for which a plan is made
	settledLoad   = 1.1  // that a plan aims at
	deficientLoad = 0.75 // of a host that gets shards although no load is excessive
	filledLoad    = 0.9  // that such a host is brought to
	minGain       = 0.03

	// A load is in microseconds of work a second, or in entities. Below these means per host, the load says nothing.
	minBusy     = 10_000
	minEntities = 100

	// A load is the mean of about loadSamples measurements, and is reported from minLoadSamples measurements on.
	loadSamples    = 15
	minLoadSamples = 5
)

// measured is the average load of a hosted shard.
type measured struct {
	mean    float64
	samples int
}

// Measure takes a measurement of a hosted shard's load. The actor calls it at equal intervals.
func (r *Region) Measure(shard uint32, load float64) {
	if h := r.hosted[shard]; h != nil {
		h.load.samples = min(h.load.samples+1, loadSamples)
		h.load.mean += (load - h.load.mean) / float64(h.load.samples)
	}
}

// loads returns Register.Loads.
func (r *Region) loads(hosted []Hosted) (all []uint32) {
	if !r.Measures {
		return nil
	}
	for _, s := range hosted {
		var reported uint32
		if m := r.hosted[s.Shard].load; m.samples >= minLoadSamples {
			reported = 1 + uint32(min(m.mean, math.MaxUint32-1))
		}
		all = append(all, reported)
	}
	return all
}

// takeLoads notes the loads in a registration. A shard that has just moved keeps its former load.
func (c *Coordinator) takeLoads(p *peer, m Register) {
	p.unmeasured = len(m.Loads) != len(m.Hosted)
	if p.unmeasured {
		return
	}
	for i, h := range m.Hosted {
		if h.Shard >= c.Shards || m.Loads[i] == 0 || c.shards[h.Shard].owner != p {
			continue
		}
		s, load := &c.shards[h.Shard], float64(m.Loads[i]-1)
		p.load += load - s.load
		s.load = load
	}
}

func (c *Coordinator) totalLoad() (total float64) {
	for _, p := range c.order {
		total += p.load
	}
	return total
}

func (c *Coordinator) knowsLoads(s LeastLoad) bool {
	least := minBusy
	if s.Memory {
		least = minEntities
	}
	return c.totalLoad() >= float64(least*len(c.hostPeers)) && !slices.ContainsFunc(c.hostPeers, func(p *peer) bool { return p.unmeasured })
}

// allocateByLoad returns the host that a plan has chosen for a shard, or else the host with the least load.
func (c *Coordinator) allocateByLoad(id uint32, hosts []Host) int {
	planned := c.shards[id].planned
	best, least := -1, math.Inf(1)
	for i, h := range hosts {
		if h.Node == planned {
			return i
		}
		if load := (c.hostPeers[i].load + c.shards[id].load) / float64(h.weight()); load < least {
			best, least = i, load
		}
	}
	return best
}

// move is a step of a plan.
type move struct {
	shard    uint32
	from, to Node
}

// movesByLoad returns the next steps of the plan, as far as the budget permits. It makes a plan if there is none.
func (c *Coordinator) movesByLoad(now time.Time, s LeastLoad, owners []int, hosts []Host) (ids []int) {
	if slices.ContainsFunc(hosts, isOutdated) {
		return nil
	}
	if len(c.plan) == 0 && len(c.round) == 0 {
		c.plan = c.newPlan(owners, hosts)
	}
	perMinute := max(1, min(1, cmp.Or(max(s.Churn, 0), 0.25))*float64(c.owned))
	c.budget = min(perMinute, c.budget+perMinute*now.Sub(c.budgetAt).Minutes())
	c.budgetAt = now
	for len(c.plan) > 0 && c.budget >= 1 && len(ids) < max(1, c.owned/gentleBatches) {
		next := c.plan[0]
		c.plan = c.plan[1:]
		if from := owners[next.shard]; from >= 0 && hosts[from].Node == next.from {
			c.budget--
			c.shards[next.shard].planned = next.to
			ids = append(ids, int(next.shard))
		}
	}
	return ids
}

func (c *Coordinator) newPlan(owners []int, hosts []Host) (plan []move) {
	b := board{owners: slices.Clone(owners)}
	for id := range c.shards {
		b.shards = append(b.shards, c.shards[id].load)
	}
	for i, p := range c.hostPeers {
		b.hosts, b.weights = append(b.hosts, p.load), append(b.weights, float64(hosts[i].weight()))
	}
	for _, step := range b.plan() {
		plan = append(plan, move{uint32(step.shard), hosts[owners[step.shard]].Node, hosts[step.to].Node})
	}
	return plan
}

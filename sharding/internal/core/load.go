package core

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// LeastLoad moves shards by their measured load, until no host has much more or much less load than
// the others, relative to its weight. Use it if entities differ widely, so that equal numbers of
// shards don't mean equal work. While there is hardly any load, or a host doesn't measure its load,
// it balances the numbers of shards as [LeastShards] does. Set it on all hosts. The zero value is
// ready to use.
type LeastLoad struct {
	// Memory makes the load of a shard the number of its running entities, as an estimate of their
	// memory use. By default the load is the time that the entities spend in Receive, which costs
	// two clock reads per message.
	Memory bool
	// Churn is the fraction of all shards that may be moved per minute to balance the load, above 0
	// and up to 1. Default 0.25. With a higher value, placement adapts to a change of the load
	// sooner, but more entities have to recover.
	Churn float64
}

// Allocate returns the host with the fewest shards for its weight. The coordinator calls it if the
// load is unknown.
func (LeastLoad) Allocate(shard int, hosts []Host) int { return LeastShards{}.Allocate(shard, hosts) }

// Rebalance returns the moves of [LeastShards]. The coordinator calls it while the load is unknown.
func (LeastLoad) Rebalance(owners []int, hosts []Host) []int {
	return LeastShards{}.Rebalance(owners, hosts)
}

// Thresholds for balancing by load. The first five are multiples of the mean load. The gaps between
// them, and the minimum improvement minGain, keep noisy measurements from moving shards back and
// forth.
const (
	excessiveLoad = 1.15 // a host above this multiple of the mean load gives up shards
	settledLoad   = 1.1  // multiple of the mean to which a host's load is reduced
	deficientLoad = 0.75 // a host below this multiple of the mean load receives shards
	filledLoad    = 0.9  // multiple of the mean to which a host's load is raised
	minGain       = 0.03

	// minBusy and minEntities are the lowest mean loads per host at which shards are balanced by
	// load. minBusy is in microseconds of work per second; minEntities applies with
	// LeastLoad.Memory.
	minBusy     = 10_000
	minEntities = 100

	// A shard's load is a moving average of about loadSamples measurements. It is reported only
	// after minLoadSamples measurements.
	loadSamples    = 15
	minLoadSamples = 5
)

// measured is the average load of a hosted shard.
type measured struct {
	mean    float64
	samples int
}

// Measure adds the measurement load to the moving average of a hosted shard. It must be called at
// regular intervals.
func (r *Region) Measure(shard uint32, load float64) {
	if h := r.hosted[shard]; h != nil {
		h.load.samples = min(h.load.samples+1, loadSamples)
		h.load.mean += (load - h.load.mean) / float64(h.load.samples)
	}
}

// loads returns the loads that the region reports to the coordinator, one for each shard in hosted.
// Each value is the shard's average load plus 1, so that 0 can mean that there are too few
// measurements. The result is nil if the region doesn't measure loads.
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

// takeLoads records the shard loads that region p reports in m. A shard that has just moved, and
// has no measurement yet, keeps its previous load.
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

// allocateByLoad returns the index in hosts of the planned destination of shard id or, if there is
// none, of the host that would have the least load with the shard.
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

// move is one planned move of a shard to balance the load.
type move struct {
	shard    uint32
	from, to Node
}

// movesByLoad returns the next batch of shards to move for load balancing, within the rate limit
// s.Churn. It takes them from a plan of moves, which it computes at the start of a rebalance if the
// previous plan is used up. It returns nil while a rolling update is about to replace any of the
// hosts.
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
	b := loadModel{owners: slices.Clone(owners)}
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

package core

import (
	"cmp"
	"math"
	"slices"
)

// loadModel models the load of all hosts and shards, so that the planner of [LeastLoad] can try out
// moves. A plan moves each shard at most once.
type loadModel struct {
	hosts, weights []float64
	shards         []float64
	owners         []int // index of each shard's host, or -1 if the shard can't move
	mean           float64
	meanShard      float64
	steps          []step
}

type step struct{ shard, to int }

// maxPlanSteps limits the number of moves in one plan, and so the cost of computing it. Any
// remaining imbalance is left to the next plan.
const maxPlanSteps = 256

// plan returns the moves that balance the load. It first moves shards off overloaded hosts,
// starting with the busiest, and then moves shards to hosts with far too little load.
func (b *loadModel) plan() []step {
	b.mean, b.meanShard = sum(b.hosts)/sum(b.weights), sum(b.hosts)/float64(len(b.shards))
	busiestFirst := make([]int, len(b.hosts))
	for i := range busiestFirst {
		busiestFirst[i] = i
	}
	slices.SortStableFunc(busiestFirst, func(i, j int) int { return cmp.Compare(b.level(j), b.level(i)) })
	for _, host := range busiestFirst {
		before := b.level(host)
		if before <= excessiveLoad {
			continue
		}
		trial := b.clone()
		trial.relieve(host)
		if trial.level(host) > excessiveLoad {
			trial.freeCapacity(host)
		}
		if trial.level(host) <= before-minGain || len(trial.steps) == maxPlanSteps {
			*b = trial
		}
	}
	b.fill()
	return b.steps
}

// fill moves shards to the hosts whose load is below deficientLoad. This step is needed in large
// clusters, where one empty host doesn't push any other host over excessiveLoad.
func (b *loadModel) fill() {
	for to := range b.hosts {
		if b.level(to) >= deficientLoad {
			continue
		}
		for b.level(to) < filledLoad && len(b.steps) < maxPlanSteps {
			shard := b.spare(to)
			if shard < 0 {
				break
			}
			b.move(shard, to)
		}
	}
}

// spare chooses a shard to move to the underloaded host to: the heaviest suitable shard of the
// busiest host that has one. It returns -1 if there is none. After the move, the receiver's load
// must be clearly below the donor's previous load, or noisy measurements would move the shard back.
func (b *loadModel) spare(to int) int {
	best := -1
	for shard, owner := range b.owners {
		if owner < 0 || b.isNegligible(shard) {
			continue
		}
		after := b.level(to) + b.levelOf(b.shards[shard], to)
		if after > settledLoad || after > filledLoad*b.level(owner) {
			continue
		}
		if best < 0 || cmp.Or(cmp.Compare(b.level(owner), b.level(b.owners[best])), cmp.Compare(b.shards[shard], b.shards[best])) > 0 {
			best = shard
		}
	}
	return best
}

// isNegligible reports whether a movable shard has too little load to be worth moving, compared
// both with its host's fair load and with the average shard.
func (b *loadModel) isNegligible(shard int) bool {
	load := b.shards[shard]
	return b.levelOf(load, b.owners[shard]) < minGain/10 && load < b.meanShard/4
}

// relieve moves shards from a host to the least loaded host, while that lowers the higher of their
// two loads.
func (b *loadModel) relieve(host int) {
	for b.level(host) > settledLoad && len(b.steps) < maxPlanSteps {
		to := b.leastLoaded()
		best, least, heaviest := -1, b.level(host), b.heaviest(host)
		for shard, owner := range b.owners {
			if owner != host || b.isNegligible(shard) {
				continue
			}
			if shard == heaviest && b.levelOf(b.shards[shard], to) > settledLoad && b.weights[to] <= b.weights[host] {
				continue // it would overload any host, so move the other shards instead
			}
			higher := max(b.level(host)-b.levelOf(b.shards[shard], host), b.level(to)+b.levelOf(b.shards[shard], to))
			if higher < least {
				best, least = shard, higher
			}
		}
		if best < 0 {
			return
		}
		b.move(best, to)
	}
}

// freeCapacity handles an overloaded host whose shards are all too heavy to fit on another host. It
// moves the lightest significant shard to the host with the lightest shards, and frees capacity
// there by moving some of that host's shards elsewhere.
func (b *loadModel) freeCapacity(host int) {
	shard, heaviest := -1, make([]float64, len(b.hosts))
	for s, owner := range b.owners {
		if owner < 0 {
			continue
		}
		heaviest[owner] = max(heaviest[owner], b.shards[s])
		if owner == host && b.levelOf(b.shards[s], host) >= minGain && (shard < 0 || b.shards[s] < b.shards[shard]) {
			shard = s
		}
	}
	heaviest[host] = math.Inf(1)
	to := slices.Index(heaviest, slices.Min(heaviest))
	if shard < 0 || to == host {
		return
	}
	trial := b.clone()
	trial.move(shard, to)
	trial.relieve(to)
	for other := range b.hosts {
		if trial.level(other) > max(b.level(other), b.level(host)-minGain) {
			return
		}
	}
	first := len(b.steps)
	// Reorder the moves, so that the capacity is freed before the heavy shard arrives.
	trial.steps = slices.Concat(trial.steps[:first], trial.steps[first+1:], trial.steps[first:first+1])
	*b = trial
}

func (b *loadModel) move(shard, to int) {
	b.hosts[b.owners[shard]] -= b.shards[shard]
	b.hosts[to] += b.shards[shard]
	b.owners[shard] = -1
	b.steps = append(b.steps, step{shard, to})
}

// level returns the load of host per unit of weight, as a multiple of the mean.
func (b *loadModel) level(host int) float64 { return b.levelOf(b.hosts[host], host) }

func (b *loadModel) levelOf(load float64, host int) float64 { return load / b.weights[host] / b.mean }

// heaviest returns the movable shard with the highest load on host, or -1 if there is none.
func (b *loadModel) heaviest(host int) int {
	found := -1
	for shard, owner := range b.owners {
		if owner == host && (found < 0 || b.shards[shard] > b.shards[found]) {
			found = shard
		}
	}
	return found
}

func (b *loadModel) leastLoaded() (least int) {
	for host := range b.hosts {
		if b.level(host) < b.level(least) {
			least = host
		}
	}
	return least
}

func (b *loadModel) clone() loadModel {
	c := *b
	c.hosts, c.owners, c.steps = slices.Clone(b.hosts), slices.Clone(b.owners), slices.Clone(b.steps)
	return c
}

func sum(values []float64) (total float64) {
	for _, v := range values {
		total += v
	}
	return total
}

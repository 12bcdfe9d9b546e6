package core

import (
	"cmp"
	"math"
	"slices"
)

// board is a distribution of load on which the planner tries moves. A shard moves at most once.
type board struct {
	hosts, weights []float64
	shards         []float64
	owners         []int // -1 if the shard can't move
	mean           float64
	meanShard      float64
	steps          []step
}

type step struct{ shard, to int }

// maxPlanSteps bounds the work for one plan. The next plan continues.
const maxPlanSteps = 256

// plan returns moves that relieve the hosts with an excessive load, the busiest host first, and then moves that fill the hosts
// with far too little load.
func (b *board) plan() []step {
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
			trial.makeRoom(host)
		}
		if trial.level(host) <= before-minGain || len(trial.steps) == maxPlanSteps {
			*b = trial
		}
	}
	b.fill()
	return b.steps
}

// fill moves shards to the hosts with a deficient load. Among many hosts, an empty host makes no other load excessive.
func (b *board) fill() {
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

// spare returns the heaviest shard of the busiest host that can give one to the host to, or -1. The receiver must stay clearly
// below the former load of that host, or varying measurements would move the shard back.
func (b *board) spare(to int) int {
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

// isNegligible reports whether a shard that may move is too light to be worth it, both for its host and beside the other shards.
func (b *board) isNegligible(shard int) bool {
	load := b.shards[shard]
	return b.levelOf(load, b.owners[shard]) < minGain/10 && load < b.meanShard/4
}

// relieve moves shards from a host to the least loaded host, while that lowers the higher of their two loads.
func (b *board) relieve(host int) {
	for b.level(host) > settledLoad && len(b.steps) < maxPlanSteps {
		to := b.leastLoaded()
		best, least, heaviest := -1, b.level(host), b.heaviest(host)
		for shard, owner := range b.owners {
			if owner != host || b.isNegligible(shard) {
				continue
			}
			if shard == heaviest && b.levelOf(b.shards[shard], to) > settledLoad && b.weights[to] <= b.weights[host] {
				continue // it is too heavy anywhere, so the other shards make way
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

// makeRoom helps a host whose shards are too heavy for every other host as it is. It moves the lightest of those shards
// to the host with the lightest shards, which passes some of its own shards on.
func (b *board) makeRoom(host int) {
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
	trial.steps = slices.Concat(trial.steps[:first], trial.steps[first+1:], trial.steps[first:first+1]) // the room comes first
	*b = trial
}

func (b *board) move(shard, to int) {
	b.hosts[b.owners[shard]] -= b.shards[shard]
	b.hosts[to] += b.shards[shard]
	b.owners[shard] = -1
	b.steps = append(b.steps, step{shard, to})
}

// level returns the load of a host for its weight, as a multiple of the mean.
func (b *board) level(host int) float64 { return b.levelOf(b.hosts[host], host) }

func (b *board) levelOf(load float64, host int) float64 { return load / b.weights[host] / b.mean }

// heaviest returns the heaviest shard that may leave a host, or -1.
func (b *board) heaviest(host int) int {
	found := -1
	for shard, owner := range b.owners {
		if owner == host && (found < 0 || b.shards[shard] > b.shards[found]) {
			found = shard
		}
	}
	return found
}

func (b *board) leastLoaded() (least int) {
	for host := range b.hosts {
		if b.level(host) < b.level(least) {
			least = host
		}
	}
	return least
}

func (b *board) clone() board {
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

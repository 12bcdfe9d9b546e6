package core

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Host is a region that may host shards, as a [Strategy] sees it.
type Host struct {
	Node   membership.Node
	Shards int
	// Outdated is set if a rolling update or a rollback is about to replace the host, which is
	// assumed if its application version differs from the youngest host's. No host is marked if the
	// update has made no progress for two minutes, or if avoiding the outdated hosts would give
	// another host much more than its share.
	Outdated bool
	// Weight is the host's capacity relative to the other hosts, at least 1. The built-in
	// strategies treat 0 as 1.
	Weight int
}

func (h Host) weight() int { return max(1, h.Weight) }

// compareLoad compares the loads that hosts a and b would have with one more shard each. A load is
// (shards - 1/2) / weight, as in the Sainte-Laguë method of apportionment, which favours neither
// large nor small hosts.
func compareLoad(a, b Host) int {
	return cmp.Compare(int64(2*a.Shards+1)*int64(b.weight()), int64(2*b.Shards+1)*int64(a.weight()))
}

func equalWeights(hosts []Host) bool {
	return !slices.ContainsFunc(hosts, func(h Host) bool { return h.weight() != hosts[0].weight() })
}

// Strategy decides which host each shard is placed on. Its methods must not block, and must be
// pure: the result depends only on the arguments, which they don't modify. The hosts passed to them
// are sorted by node.
type Strategy interface {
	// Allocate returns the index of the host for a shard that has none. If the index is
	// out of range, the shard waits, and Allocate is soon called again.
	Allocate(shard int, hosts []Host) int
	// Rebalance returns the shards that should move now. Once a host has given up a
	// shard, Allocate decides where it goes. owners has the index of each shard's host,
	// or -1 if the shard can't move now. When the shards have moved, Rebalance is called
	// again, until it returns none.
	Rebalance(owners []int, hosts []Host) []int
}

// LeastShards assigns a shard to the host with the fewest shards relative to its weight, and moves
// shards until the hosts' shares are proportional to their weights. The zero value is ready to use.
//
// Among hosts with equal shares, it prefers the host with the fewest shards of other entity types,
// so that the totals are balanced too. After hosts have joined or left, shards whose entities have
// long-running work are the last to be moved. While a rolling update is about to replace some
// hosts, unassigned shards go to the other hosts, and assigned shards don't move.
type LeastShards struct {
	// Absolute is the maximum number of shards that move at a time. 0 means that only
	// Relative applies.
	Absolute int
	// Relative is the maximum fraction of all shards that move at a time, above 0 and up
	// to 1. Default 0.1. One shard may always move. While a shard moves, its entities
	// don't answer: with a higher value, a new node gets its share sooner; with a lower
	// one, fewer shards are interrupted at a time.
	Relative float64
}

func (s LeastShards) limit(total int) int {
	relative := cmp.Or(max(s.Relative, 0), 0.1)
	limit := int(relative * float64(total))
	if s.Absolute > 0 {
		limit = min(limit, s.Absolute)
	}
	return max(1, limit)
}

// Allocate returns the host with the fewest shards for its weight, the first in case of a tie.
func (LeastShards) Allocate(_ int, hosts []Host) int { return leastLoaded(hosts, nil) }

func isOutdated(h Host) bool { return h.Outdated }

// leastLoaded returns the index of the host that should receive the next shard, or -1 if there is
// none. others holds the number of shards of other entity types on each host, which breaks ties. It
// may be nil.
func leastLoaded(hosts []Host, others []int) int {
	best := -1
	for i, h := range hosts {
		if !h.Outdated && (best < 0 || cmp.Or(compareLoad(h, hosts[best]), compareOthers(others, i, best)) < 0) {
			best = i
		}
	}
	return best
}

// mostLoaded returns the host that should give up the next shard.
func mostLoaded(hosts []Host, others []int) (most int) {
	for i, h := range hosts {
		if cmp.Or(compareLoad(h.withoutOne(), hosts[most].withoutOne()), compareOthers(others, i, most)) > 0 {
			most = i
		}
	}
	return most
}

func (h Host) withoutOne() Host {
	h.Shards--
	return h
}

func compareOthers(others []int, i, j int) int {
	if others == nil {
		return 0
	}
	return cmp.Compare(others[i], others[j])
}

// Rebalance returns the shards to move now. When it returns none, the shares of any two
// hosts of equal weight differ by at most one shard. Every call brings them closer together, so
// rebalancing comes to an end.
func (s LeastShards) Rebalance(owners []int, hosts []Host) []int {
	return s.rebalance(owners, hosts, nil, nil)
}

func (s LeastShards) rebalance(owners []int, hosts []Host, others []int, busy map[int]bool) []int {
	total := 0
	for _, h := range hosts {
		if h.Outdated {
			return nil // shards that move now could move again when this host is replaced
		}
		total += h.Shards
	}
	if total == 0 {
		return nil
	}
	above, limit := surplus(hosts, others), s.limit(total)
	var moves []int
	for _, shard := range idleFirst(len(owners), busy) {
		if len(moves) >= limit {
			break
		}
		if i := owners[shard]; i >= 0 && above[i] > 0 {
			above[i]--
			moves = append(moves, shard)
		}
	}
	return moves
}

// idleFirst returns the numbers from 0 to shards-1, ordered so that the shards in busy are last.
func idleFirst(shards int, busy map[int]bool) []int {
	var idle, others []int
	for shard := range shards {
		if busy[shard] {
			others = append(others, shard)
		} else {
			idle = append(idle, shard)
		}
	}
	return append(idle, others...)
}

// surplus returns how many shards each host must give up until no move would make the shares
// more proportional. Each move lowers the sum of shards²/weight, so the loop ends.
func surplus(hosts []Host, others []int) []int {
	above := make([]int, len(hosts))
	hosts = slices.Clone(hosts)
	for {
		from, to := mostLoaded(hosts, others), leastLoaded(hosts, others)
		if compareLoad(hosts[to], hosts[from].withoutOne()) >= 0 {
			return above
		}
		hosts[from].Shards--
		hosts[to].Shards++
		above[from]++
	}
}

// ConsistentHashing places a shard by its number and the hosts' addresses and weights. Shards
// with the same number are on the same node, whatever their type of entities, and few
// shards move when hosts come and go. The hosts' shares follow their weights less closely than with
// [LeastShards]. The zero value is ready to use.
type ConsistentHashing struct {
	// Limit is the maximum number of shards that move at a time. Default 10.
	Limit int
}

// Allocate returns the host with the highest hash of its address and the shard, scaled by its
// weight (weighted rendezvous hashing).
func (ConsistentHashing) Allocate(shard int, hosts []Host) int {
	best, highest := -1, uint64(0)
	name, weighted := strconv.Itoa(shard), !equalWeights(hosts)
	for i := range hosts {
		h := xxhash.Sum64String(hosts[i].Node.Addr + "/" + name)
		if weighted {
			uniform := (float64(h>>12) + 0.5) / (1 << 52)                         // in (0, 1), growing with h
			h = math.Float64bits(float64(hosts[i].weight()) / -math.Log(uniform)) // positive numbers sort like their bits
		}
		if best < 0 || h > highest {
			best, highest = i, h
		}
	}
	return best
}

// Rebalance returns shards that aren't on the host that Allocate returns.
func (s ConsistentHashing) Rebalance(owners []int, hosts []Host) []int {
	return misplaced(owners, hosts, cmp.Or(max(s.Limit, 0), 10), s.Allocate)
}

// External places shards according to an external source.
type External struct {
	// Locate returns the address of the node for a shard, or "" if any node will do. It is
	// called repeatedly, on the node that runs the coordinator at the time, and shards follow
	// when its answer changes. It must not block, and must be safe for concurrent use. If it
	// returns "", or a node that can't host the shard now, the shard goes to the host with
	// the fewest shards and stays there.
	Locate func(shard int) (addr string)
	// Limit is the maximum number of shards that move at a time. Default 100.
	Limit int
}

// Allocate returns the host that Locate names.
func (s External) Allocate(shard int, hosts []Host) int {
	if i := s.located(shard, hosts); i >= 0 {
		return i
	}
	return LeastShards{}.Allocate(shard, hosts)
}

func (s External) located(shard int, hosts []Host) int {
	addr := s.Locate(shard)
	if addr == "" {
		return -1
	}
	return slices.IndexFunc(hosts, func(h Host) bool { return h.Node.Addr == addr })
}

// Rebalance returns shards that aren't on the node that Locate returns.
func (s External) Rebalance(owners []int, hosts []Host) []int {
	return misplaced(owners, hosts, cmp.Or(max(s.Limit, 0), 100), s.located)
}

// misplaced returns up to limit movable shards whose current host, as given in owners, differs from
// the host that the function place chooses.
func misplaced(owners []int, hosts []Host, limit int, place func(int, []Host) int) (moves []int) {
	for shard, i := range owners {
		if len(moves) >= limit {
			break
		}
		if i < 0 {
			continue
		}
		if to := place(shard, hosts); to >= 0 && to != i {
			moves = append(moves, shard)
		}
	}
	return moves
}

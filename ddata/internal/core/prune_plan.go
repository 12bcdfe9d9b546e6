package core

import (
	"cmp"
	"maps"
	"slices"

	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// A pruned value refers to a set of retired replicas, which takes 8 bytes for each replica and must
// be kept for as long as any value refers to it. If every value got the set of all retired
// replicas, each pruning round would create a longer set, and one value that is never changed again
// would keep that set for ever. The sets would grow with the square of the cluster's age. If every
// value got a set of only its own writers, thousands of busy values would each have a long set.
//
// So a round gives exact sets to the values with the fewest writers, and one shared set to the
// rest. Nodes needn't agree on this choice: a merge of two differently pruned copies refers to the
// union of their sets.

// freeCopies is the number of replicas that a new set may repeat from older sets without any saving
// in return; see [pruneGroup.pays]. It lets a young cluster always prune at once.
const freeCopies = 32

// pruneGroup is a group of values that get the same set of retired replicas.
type pruneGroup struct {
	entries []*entry
	sets    []uint64       // sets that the values refer to now, possibly with repetitions
	gone    []crdt.Replica // replicas to prune, listed once for each value that has their metadata
	length  int            // upper bound of the length of the set that one of the values needs
}

// planPruning returns the groups of values to prune in the round that retires the replicas in the
// set all. A value without metadata about these replicas is in no group, so it isn't written again.
func (c *Core) planPruning(all uint64) []*pruneGroup {
	retired, _ := c.retired.Get(all) // an unknown set is treated as empty, so nothing is pruned
	groups, kept := c.groupByWriters(retired)
	// Together, the exact sets may be half as long as the set of all retired replicas.
	exact := 0
	for budget := len(retired) / 2; exact < len(groups) && groups[exact].length <= budget; exact++ {
		budget -= groups[exact].length
	}
	if exact < len(groups) {
		shared := groups[exact]
		for _, g := range groups[exact+1:] {
			shared.entries, shared.sets, shared.gone = append(shared.entries, g.entries...), append(shared.sets, g.sets...), append(shared.gone, g.gone...)
		}
		groups = groups[:exact+1]
	}
	return slices.DeleteFunc(groups, func(g *pruneGroup) bool { return !g.pays(&c.retired, kept) })
}

// groupByWriters groups the values that have metadata about any of the retired replicas, which must
// be sorted. The values of a group need the same set, and groups that need shorter sets come first.
// kept holds the sets that the other values refer to.
func (c *Core) groupByWriters(retired []crdt.Replica) (groups []*pruneGroup, kept map[uint64]bool) {
	byNeed, kept := map[string]*pruneGroup{}, map[uint64]bool{}
	for _, e := range c.entries.All() {
		var gone []crdt.Replica
		crdt.Origins(e.Value, func(r crdt.Replica) {
			if _, ok := slices.BinarySearch(retired, r); ok {
				gone = append(gone, r)
			}
		}, func(uint64) {})
		sets := setsOf(e.Value)
		if len(gone) == 0 {
			for _, set := range sets {
				kept[set] = true
			}
			continue
		}
		gone = distinct(gone)
		need, length := appendReplicas(nil, gone), len(gone)
		for _, set := range sets {
			replicas, _ := c.retired.Get(set) // can't fail: the sets of all values are known
			need, length = append(need, setKey(set)...), length+len(replicas)
		}
		g := byNeed[string(need)]
		if g == nil {
			g = &pruneGroup{sets: sets, length: length}
			byNeed[string(need)], groups = g, append(groups, g)
		}
		g.entries, g.gone = append(g.entries, e), append(g.gone, gone...)
	}
	slices.SortStableFunc(groups, func(a, b *pruneGroup) int { return cmp.Compare(a.length, b.length) })
	return groups, kept
}

// earlier returns the replicas of the sets that g's values refer to now.
func (g *pruneGroup) earlier(p *crdt.RetiredSets) []crdt.Replica {
	all := map[crdt.Replica]bool{}
	for _, set := range distinct(slices.Clone(g.sets)) {
		replicas, _ := p.Get(set) // can't fail: the sets of all values are known
		for _, r := range replicas {
			all[r] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// pays reports whether pruning g saves about as much space as it costs. The new set repeats the
// replicas of the earlier sets, which is free only if it replaces one of them. The sets in kept
// aren't replaced, because other values go on referring to them. A group that doesn't pay waits
// until it has more metadata to prune.
func (g *pruneGroup) pays(p *crdt.RetiredSets, kept map[uint64]bool) bool {
	replaced := 0
	for _, set := range g.sets {
		if !kept[set] {
			replicas, _ := p.Get(set) // can't fail: the sets of all values are known
			replaced = max(replaced, len(replicas))
		}
	}
	return len(g.earlier(p))-replaced <= len(g.gone)+freeCopies
}

// setsOf returns the sorted ids of the sets of retired replicas that v refers to.
func setsOf(v crdt.Value) (sets []uint64) {
	crdt.Origins(v, func(crdt.Replica) {}, func(set uint64) {
		if set != 0 && !slices.Contains(sets, set) {
			sets = append(sets, set)
		}
	})
	slices.Sort(sets)
	return sets
}

// distinct sorts s in place, and removes its repetitions.
func distinct[T cmp.Ordered](s []T) []T {
	slices.Sort(s)
	return slices.Compact(s)
}

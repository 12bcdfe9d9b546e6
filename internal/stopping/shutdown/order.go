package shutdown

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Order returns all phases in the order in which they run. The phases in builtIn keep their order,
// and each user-defined phase runs as early as possible. after maps a phase to the phases that must
// precede it. Order returns an error for an unknown predecessor or a cycle.
func Order[P ~string](builtIn []P, after map[P][]P) ([]P, error) {
	all := slices.Clone(builtIn)
	for _, p := range slices.Sorted(maps.Keys(after)) {
		if !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	before := map[P][]P{}
	for i, p := range all {
		before[p] = slices.Clone(after[p])
		if 0 < i && i < len(builtIn) {
			before[p] = append(before[p], all[i-1])
		}
		for _, q := range before[p] {
			if !slices.Contains(all, q) {
				return nil, fmt.Errorf("shutdown: phase %q comes after %q, which is not a phase", p, q)
			}
		}
	}
	var order []P
	for len(order) < len(all) {
		// Added phases come first among those that are ready, so that no later built-in
		// phase runs before them.
		next := slices.IndexFunc(slices.Concat(all[len(builtIn):], builtIn), func(p P) bool {
			return !slices.Contains(order, p) && !slices.ContainsFunc(before[p], func(q P) bool { return !slices.Contains(order, q) })
		})
		if next < 0 {
			return nil, errors.New("shutdown: the phases depend on each other in a circle")
		}
		order = append(order, slices.Concat(all[len(builtIn):], builtIn)[next])
	}
	return order, nil
}

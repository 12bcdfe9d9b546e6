package crdt

import (
	"fmt"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/internal/wire"
)

// RetiredSets knows sets of replicas that will never make another change. Values refer to such a
// set by its number, instead of having an entry for each of its replicas, see [Prune]. The
// same set has the same number everywhere; 0 is the empty set. The zero RetiredSets knows only
// that one.
type RetiredSets struct{ sets map[uint64][]Replica }

// UnknownSetError says that a value refers to a set that a [RetiredSets] doesn't know. The node
// that has sent the value does.
type UnknownSetError struct{ Set uint64 }

// Error returns the error as text.
func (e *UnknownSetError) Error() string {
	return fmt.Sprintf("the set %x of retired replicas is unknown", e.Set)
}

// Add adds a set of replicas, and returns its number.
func (p *RetiredSets) Add(replicas []Replica) (set uint64) {
	if len(replicas) == 0 {
		return 0
	}
	replicas = slices.Clone(replicas)
	slices.Sort(replicas)
	replicas = slices.Compact(replicas)
	var b []byte
	for _, r := range replicas {
		b = wire.AppendUint64(b, uint64(r))
	}
	set = xxhash.Sum64(b)
	if _, ok := p.sets[set]; !ok {
		if p.sets == nil {
			p.sets = map[uint64][]Replica{}
		}
		p.sets[set] = replicas
	}
	return set
}

// Get returns the replicas of a set, sorted. It fails with an [UnknownSetError].
func (p *RetiredSets) Get(set uint64) ([]Replica, error) {
	if set == 0 {
		return nil, nil
	}
	if p != nil {
		if replicas, ok := p.sets[set]; ok {
			return replicas, nil
		}
	}
	return nil, &UnknownSetError{set}
}

// Sets returns the numbers of all sets, sorted.
func (p *RetiredSets) Sets() []uint64 { return slices.Sorted(maps.Keys(p.sets)) }

// Keep forgets all sets but those that keep returns true for.
func (p *RetiredSets) Keep(keep func(set uint64) bool) {
	for set := range p.sets { //det:ok each set is judged alone
		if !keep(set) {
			delete(p.sets, set)
		}
	}
}

func (p *RetiredSets) has(set uint64, replica Replica) bool {
	replicas, _ := p.Get(set)
	_, ok := slices.BinarySearch(replicas, replica)
	return ok
}

// join returns the number of the union of two sets.
func (p *RetiredSets) join(a, b uint64) (uint64, error) {
	switch {
	case a == b:
		return a, nil
	case p == nil && (a == 0 || b == 0):
		return a | b, nil
	}
	x, err := p.Get(a)
	if err != nil {
		return 0, err
	}
	y, err := p.Get(b)
	switch {
	case err != nil:
		return 0, err
	case a == 0:
		return b, nil
	case b == 0:
		return a, nil
	}
	return p.Add(slices.Concat(x, y)), nil
}

// Prune removes the traces that the replicas of a set have left in a value. What they
// changed stays. The set must include the sets that the value refers to, and v must have
// every change of its replicas that any other value has. Then it is safe to merge the
// result with values that weren't pruned. For maps of counters, the others must have these
// changes too.
func Prune(v Value, set uint64, p *RetiredSets) (Value, error) {
	switch v := v.(type) {
	case Counter:
		if !v.traces(set, p) {
			return v, nil
		}
		return v.compactTo(set, p)
	case Keyed:
		return v.prune(set, p)
	}
	return v, nil
}

// Trace appends the metadata of the replicas of a set in a value. If it is the same on two
// nodes, they have the same changes of these replicas.
func Trace(b []byte, v Value, set uint64, p *RetiredSets) []byte {
	switch v := v.(type) {
	case Counter:
		return v.trace(b, set, p)
	case Keyed:
		b = wire.AppendUvarint(b, v.seen.retired)
		for _, d := range [2]dots{v.seen.first, v.seen.rest} {
			for _, dot := range d {
				if p.has(set, dot.Replica) {
					b = dot.append(b)
				}
			}
		}
		for key, c := range v.counters() {
			value, _ := c.value()
			if count, ok := value.(Counter); ok && count.traces(set, p) {
				b = count.trace(wire.AppendString(b, key), set, p)
			}
		}
	}
	return b
}

// Origins yields the replicas that have left traces in a value, perhaps several times, and
// the sets that it refers to.
func Origins(v Value, replica func(Replica), set func(uint64)) {
	switch v := v.(type) {
	case Counter:
		set(v.retired)
		for _, part := range v.parts {
			if part.replica != 0 {
				replica(part.replica)
			}
		}
	case Keyed:
		set(v.seen.retired)
		for _, dot := range v.seen.first {
			replica(dot.Replica)
		}
		for _, dot := range v.seen.rest {
			replica(dot.Replica)
		}
		for _, c := range v.counters() {
			for _, x := range c {
				Origins(x.value, replica, set)
			}
		}
	}
}

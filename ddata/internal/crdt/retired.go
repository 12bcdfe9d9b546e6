package crdt

import (
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/internal/wire"
)

// RetiredSets is a table of sets of retired replicas, which will never make another change. A
// pruned value refers to one set by its id, instead of keeping metadata for each replica; see
// [Prune]. The id is a hash of the set, so it is the same on all nodes. The id 0 denotes the empty
// set, which is the only set in the zero RetiredSets.
type RetiredSets struct{ sets map[uint64][]Replica }

// UnknownSetError reports that a value refers to a set of retired replicas that is missing from the
// local [RetiredSets]. The set can be requested from the node that sent the value.
type UnknownSetError struct{ Set uint64 }

// Error returns the error as text.
func (e *UnknownSetError) Error() string {
	return fmt.Sprintf("the set %x of retired replicas is unknown", e.Set)
}

// Add registers replicas as a set, and returns the set's id.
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

// Get returns the sorted replicas of the set with the given id, or an [UnknownSetError] if the id
// is unknown.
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

// Keep deletes every set for which keep returns false.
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

// join returns the id of the union of the sets a and b, and registers the union if it is new.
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

// Prune returns v without the per-replica metadata of the retired replicas in set. The effects of
// their changes are kept.
//
// The result can safely be merged with unpruned copies under these conditions: set includes all
// sets that v already refers to, and v contains every change by the retired replicas that any other
// copy contains. For a map of counters, the other copies must contain all these changes too.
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

// Trace appends to b the metadata that v holds about the replicas in set. If two nodes produce the
// same bytes, they have seen the same changes by these replicas.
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

// Origins calls replica for each replica that appears in v's metadata, and set for each set of
// retired replicas that v refers to. It may report an id more than once.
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

package crdt

import (
	"math"
	"slices"

	"github.com/troupe-go/troupe/ddata/internal/treap"
)

// The deltas in this file come from comparing values. Like all deltas, they are safe to merge on any
// replica: if a delta's context has a dot that is live in the source, the delta has that dot's entry.

// deltaBuilder collects the entries and the causal context of a delta of a [Keyed].
type deltaBuilder struct {
	entries treap.Builder[cells]
	seen    dots
}

// set adds key to the delta. The parameter "is" holds the key's current writes, and replaced holds
// the earlier writes that they supersede.
func (b *deltaBuilder) set(key string, is, replaced cells) {
	b.entries.Set(key, is)
	b.seen = replaced.appendDots(is.appendDots(b.seen))
}

func (b *deltaBuilder) delta() Keyed {
	slices.SortFunc(b.seen, compareDots)
	return Keyed{entries: b.entries.Map(), seen: Context{rest: slices.Compact(b.seen)}.compact(), partial: true}
}

// change returns the delta, or nil if it is empty.
func (b *deltaBuilder) change() Value {
	if len(b.seen) == 0 {
		return nil
	}
	return b.delta()
}

func (c cells) appendDots(all dots) dots {
	for _, x := range c {
		all = append(all, x.dot)
	}
	return all
}

// minus returns the changes that c contains and o lacks. ok is false if there are more than limit,
// or if c and o have different sets of retired replicas.
func (c Context) minus(o Context, limit int) (missing dots, ok bool) {
	if c.retired != o.retired {
		return nil, false
	}
	for _, last := range c.first {
		for n, _, _ := o.upTo(last.Replica); n < last.N && len(missing) <= limit; n++ {
			if dot := (Dot{last.Replica, n + 1}); !o.rest.has(dot) {
				missing = append(missing, dot)
			}
		}
	}
	for _, dot := range c.rest {
		if !o.lists(dot) {
			missing = append(missing, dot)
		}
	}
	return missing, len(missing) <= limit
}

// After returns the delta that turns base, an earlier version of k, into k. Its running time
// depends on the size of the difference. ok is false if the difference has more than limit changes,
// or includes pruning.
func (k Keyed) After(base Keyed, limit int) (delta Keyed, ok bool) {
	var b deltaBuilder
	if b.seen, ok = k.seen.minus(base.seen, limit); !ok {
		return delta, false
	}
	for d := range treap.Diff(base.entries, k.entries) {
		if d.Old.same(d.New) {
			continue
		}
		limit--
		if limit < 0 {
			return delta, false
		}
		b.set(d.Key, d.New, d.Old)
	}
	return b.delta(), true
}

// Restate combines deltas, which k must already include, into one delta that holds k's current
// entries for the affected keys. It returns nil if the deltas are empty. Merging them one by one
// would take quadratic time.
func (k Keyed) Restate(deltas []Keyed) Value {
	var b deltaBuilder
	var keys []string
	for _, delta := range deltas {
		seen, _ := delta.seen.minus(Context{}, math.MaxInt) // can't fail: a delta isn't pruned
		b.seen, keys = append(b.seen, seen...), slices.AppendSeq(keys, delta.All())
	}
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		c, _ := k.entries.Get(key)
		b.set(key, c, nil)
	}
	return b.change()
}

// Unseen returns a delta with the changes of k that are missing from seen, another replica's causal
// context, or nil if there are none. Removals aren't included, because a context doesn't record
// them. ok is false if more than limit changes are missing, or if the two replicas have pruned
// differently.
//
// earlier is a previous version of k, or zero. If seen contains all changes of earlier, Unseen
// visits only the entries that have changed since.
func (k Keyed) Unseen(seen Context, earlier Keyed, limit int) (delta Value, ok bool) {
	var b deltaBuilder
	if b.seen, ok = k.seen.minus(seen, limit); !ok || len(b.seen) == 0 {
		return nil, ok
	}
	if _, covered := earlier.seen.minus(seen, 0); !covered {
		earlier = Keyed{}
	}
	for d := range treap.Diff(earlier.entries, k.entries) {
		if slices.ContainsFunc(d.New, func(x cell) bool { return !seen.lists(x.dot) && k.seen.lists(x.dot) }) {
			b.set(d.Key, d.New, nil)
		}
	}
	return b.change(), true
}

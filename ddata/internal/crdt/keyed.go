package crdt

import (
	"iter"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/ddata/internal/treap"
	"github.com/troupe-go/troupe/internal/wire"
)

// Keyed is a map from which keys can be removed, or a set if it has no values. If one
// replica puts a value under a key while another removes the key, the value stays. Removed
// values never come back. The zero Keyed is empty.
//
// It is an optimized observed-remove map: a removed key leaves nothing behind, because the
// context distinguishes removed changes from new ones (Bieniusa and others, An optimized
// conflict-free replicated set, 2012).
type Keyed struct {
	entries treap.Map[cells]
	seen    Context
	// partial is true if the value is a delta, which affects only the keys that it lists. In a
	// delta, a key without cells represents a removal.
	partial bool
	// prefix restricts the methods to the keys that begin with it; see [Keyed.Within].
	prefix string
	// floor is the largest total in any counter that was removed from the map; see floor.go.
	floor uint64
}

// Within returns a sub-map with the keys that begin with prefix, with the prefix stripped. Changes
// to the sub-map apply to the enclosing map, which [Keyed.Leave] returns. A sub-map can't be merged
// or encoded, but its deltas can.
func (k Keyed) Within(prefix string) Keyed {
	k.prefix += prefix
	return k
}

// Leave undoes Within(prefix). It returns the enclosing map, including the changes made through the
// sub-map k.
func (k Keyed) Leave(prefix string) Keyed {
	k.prefix = strings.TrimSuffix(k.prefix, prefix)
	return k
}

// Put sets key to value on behalf of replica, replacing the values that k holds for the key. It
// returns the new map and the delta. For sets, value is nil.
func (k Keyed) Put(replica Replica, key string, value Value) (next, delta Keyed) {
	key = k.prefix + key
	dot := k.seen.Next(replica)
	put := cells{{dot, value}}
	was, _ := k.entries.Get(key)
	if _, counts := value.(Counter); counts {
		k.noteLost(was, put)
		put[0].value = raised(value, replica, k.floor)
	}
	delta = Keyed{entries: delta.entries.Set(key, put), seen: seenOf(was).With(dot), partial: true}
	k.entries, k.seen = k.entries.Set(key, put), k.seen.With(dot)
	return k, delta
}

// Remove removes a key, and returns the new map with its delta.
func (k Keyed) Remove(key string) (next, delta Keyed) {
	key = k.prefix + key
	was, ok := k.entries.Get(key)
	if !ok {
		return k, Keyed{partial: true}
	}
	delta = Keyed{entries: delta.entries.Set(key, nil), seen: seenOf(was), partial: true}
	k.noteLost(was, nil)
	k.entries = k.entries.Delete(key)
	return k, delta
}

func seenOf(c cells) (seen Context) {
	for _, x := range c {
		seen = seen.With(x.dot)
	}
	return seen
}

// Get returns the value of a key; ok is false if there is none. Values that replicas put
// there at the same time are merged. It returns an error if they are of different kinds.
func (k Keyed) Get(key string) (value Value, ok bool, err error) {
	c, ok := k.entries.Get(k.prefix + key)
	if !ok {
		return nil, false, nil
	}
	value, err = c.value()
	return value, true, err
}

// Has reports whether a key is in the map.
func (k Keyed) Has(key string) bool {
	_, ok := k.entries.Get(k.prefix + key)
	return ok
}

// Len returns the number of keys.
func (k Keyed) Len() int {
	if k.prefix == "" {
		return k.entries.Len()
	}
	end := k.entries.Len()
	if next := After(k.prefix); next != "" {
		end = k.entries.Rank(next)
	}
	return end - k.entries.Rank(k.prefix)
}

// After returns the smallest string that sorts after all strings that begin with prefix, or "" if
// there is none.
func After(prefix string) string {
	for last := len(prefix) - 1; last >= 0; last-- {
		if prefix[last] < 0xff {
			return prefix[:last] + string([]byte{prefix[last] + 1})
		}
	}
	return ""
}

// All yields the keys in sorted order.
func (k Keyed) All() iter.Seq[string] { return k.From("") }

// From yields the keys from first on, in sorted order.
func (k Keyed) From(first string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for key := range k.entries.From(k.prefix + first) {
			if key, ok := strings.CutPrefix(key, k.prefix); !ok || !yield(key) {
				return
			}
		}
	}
}

// KeysSince yields the keys that differ between earlier and k, in sorted order: added keys with
// true, and removed keys with false. It doesn't visit subtrees that the two maps share.
func (k Keyed) KeysSince(earlier Keyed) iter.Seq2[string, bool] {
	return func(yield func(string, bool) bool) {
		for d := range treap.Diff(earlier.entries, k.entries) {
			key, within := strings.CutPrefix(d.Key, k.prefix)
			if within && d.InOld != d.InNew && !yield(key, d.InNew) {
				return
			}
		}
	}
}

// Kind implements [Value].
func (Keyed) Kind() Kind { return KindKeyed }

// Merge implements [Value].
func (k Keyed) Merge(other Value, p *RetiredSets) (Value, error) {
	o, ok := other.(Keyed)
	if !ok {
		return nil, mismatch(k, other)
	}
	if k.partial && !o.partial {
		k, o = o, k
	}
	seen, err := k.seen.Join(o.seen, p)
	if err != nil {
		return nil, err
	}
	merged := Keyed{entries: k.entries, seen: seen, partial: k.partial && o.partial, floor: max(k.floor, o.floor)}
	if !o.partial {
		return merged.mergeWhole(k.seen, o, p)
	}
	for key, theirs := range o.entries.All() {
		ours, known := k.entries.Get(key)
		if k.partial && !known { // the delta k doesn't affect this key
			merged.entries = merged.entries.Set(key, theirs)
			continue
		}
		both, err := ours.merge(k.seen, theirs, o.seen, p)
		if err != nil {
			return nil, err
		}
		merged.set(key, ours, both)
	}
	return merged, nil
}

// mergeWhole merges the entries of o, which is a whole value rather than a delta, into k. seen is
// k's causal context from before the merge. If one side lacks a key, its context decides whether it
// has removed the key or never seen it. Subtrees that both sides share are skipped.
func (k Keyed) mergeWhole(seen Context, o Keyed, p *RetiredSets) (Value, error) {
	for d := range treap.Diff(k.entries, o.entries) {
		both, err := d.Old.merge(seen, d.New, o.seen, p)
		if err != nil {
			return nil, err
		}
		k.set(d.Key, d.Old, both)
	}
	return k, nil
}

// counters yields k's entries if k is a map of counters. All values of a map are of one kind, so it
// stops at the first value that isn't a counter.
func (k Keyed) counters() iter.Seq2[string, cells] {
	return func(yield func(string, cells) bool) {
		for key, c := range k.entries.All() {
			if len(c) > 0 {
				if _, ok := c[0].value.(Counter); !ok {
					return
				}
			}
			if !yield(key, c) {
				return
			}
		}
	}
}

// prune implements [Prune] for a Keyed. It removes the replicas in set from the causal context and
// from nested counters. Entries that those replicas wrote keep their dots.
func (k Keyed) prune(set uint64, p *RetiredSets) (Value, error) {
	pruned := k
	gone := func(dot Dot) bool { return p.has(set, dot.Replica) }
	if k.seen.retired != 0 || slices.ContainsFunc(k.seen.first, gone) || slices.ContainsFunc(k.seen.rest, gone) {
		pruned.seen = k.seen.prune(set, p)
	}
	for key, was := range k.counters() {
		c, err := was.prune(set, p)
		if err != nil {
			return k, err
		}
		pruned.set(key, was, c)
	}
	return pruned, nil
}

// set stores c as the current writes to key; a key has several if replicas have written
// concurrently. was holds the key's previous writes. If was and c are the same, set leaves the tree
// untouched, because [Same] detects unchanged values by comparing pointers.
func (k *Keyed) set(key string, was, c cells) {
	if was.same(c) {
		return
	}
	k.noteLost(was, c)
	if len(c) == 0 && !k.partial {
		k.entries = k.entries.Delete(key)
	} else {
		k.entries = k.entries.Set(key, c)
	}
}

// Append implements [Value].
func (k Keyed) Append(b []byte) []byte {
	b = k.appendHeader(b)
	for key, c := range k.entries.All() {
		b = c.append(wire.AppendString(b, key))
	}
	return b
}

func (k Keyed) appendHeader(b []byte) []byte {
	return wire.AppendUvarint(k.seen.append(wire.AppendBool(b, k.partial)), uint64(k.entries.Len()))
}

// readKeyed reads a Keyed that shares memory with like; see [ReadLike].
func readKeyed(r *wire.Reader, like Keyed) Keyed {
	k := Keyed{partial: r.Bool(), seen: readContext(r)}
	if like.partial { // its entries may be invalid in a whole value
		like = Keyed{}
	}
	k.entries = readEntries(r, r.Count(2), like.entries, cells.append, func() cells {
		c := readCells(r)
		if len(c) == 0 && !k.partial {
			r.Fail("key without anything")
		}
		return c
	})
	return k
}

package crdt

import (
	"cmp"
	"slices"

	"github.com/troupe-go/troupe/ddata/internal/treap"
)

// Index lets the elements of a set, or the keys of a map, be identified by value although releases
// of a program may encode one value differently, for example after a field was added. This
// release's encoding is called canonical, and the other encodings are its aliases. An Index is
// immutable. The zero Index is empty.
type Index struct {
	// Stored is the replicated value, whose keys are encoded as their writers encoded them.
	Stored Value
	// Value is Stored with every key converted to this release's encoding. If no key needs
	// conversion, the two are identical.
	Value Value

	// canonical maps each stored key that another release of the program has encoded differently to
	// this release's encoding of that key.
	canonical treap.Map[string]
	// aliases maps this release's encoding of a key to the different encodings under which other
	// releases of the program have stored it.
	aliases treap.Map[[]string]
}

// Of returns the index for stored, a map ([Keyed]) or set ([Grow]) that is another version of
// x.Stored. It derives the result from x, and examines only the keys in which the two versions
// differ.
//
// Releases of a program may encode the same key differently. canonical converts a key to this
// release's encoding; it is called only for keys that x.Stored lacks.
func (x Index) Of(stored Value, canonical func(key string) string) Index {
	var touched []string
	note := func(key string, was, is bool) {
		name, aliased := x.canonical.Get(key)
		switch {
		case !was:
			name = canonical(key)
			if name != key {
				others, _ := x.aliases.Get(name)
				x.canonical, x.aliases = x.canonical.Set(key, name), x.aliases.Set(name, append(slices.Clone(others), key))
			}
		case !aliased:
			name = key
		case !is:
			x.forget(name, key)
		}
		touched = append(touched, name)
	}
	switch is := stored.(type) {
	case Keyed:
		was, _ := x.Stored.(Keyed)
		for d := range treap.Diff(was.entries, is.entries) {
			if !d.Old.same(d.New) {
				note(d.Key, d.InOld, d.InNew)
			}
		}
	case Grow:
		was, _ := x.Stored.(Grow)
		for d := range treap.Diff(was.elements, is.elements) {
			if d.InOld != d.InNew {
				note(d.Key, d.InOld, d.InNew)
			}
		}
	default:
		return Index{Stored: stored, Value: stored}
	}
	x.Stored = stored
	x.Value = x.normalized(touched)
	return x
}

func (x *Index) forget(name, alias string) {
	x.canonical = x.canonical.Delete(alias)
	others, _ := x.aliases.Get(name)
	if len(others) == 1 {
		x.aliases = x.aliases.Delete(name)
	} else {
		x.aliases = x.aliases.Set(name, slices.DeleteFunc(slices.Clone(others), func(o string) bool { return o == alias }))
	}
}

// encodings returns name, a key as this release of the program encodes it, followed by the other
// stored encodings of the same key.
func (x Index) encodings(name string) []string {
	aliases, _ := x.aliases.Get(name)
	return append([]string{name}, aliases...)
}

// normalized returns an updated x.Value after x.Stored has changed. names lists the changed keys in
// this release's encoding. For each of them, it combines the entries that x.Stored holds under any
// encoding of that key.
func (x Index) normalized(names []string) Value {
	if x.aliases.Len() == 0 {
		return x.Stored
	}
	if stored, ok := x.Stored.(Grow); ok {
		g, _ := x.Value.(Grow)
		for _, name := range names {
			if slices.ContainsFunc(x.encodings(name), stored.Has) {
				g, _ = g.Add(name)
			} else {
				g.elements = g.elements.Delete(name)
			}
		}
		return g
	}
	stored, _ := x.Stored.(Keyed)
	k, _ := x.Value.(Keyed)
	k.seen, k.floor = stored.seen, stored.floor
	for _, name := range names {
		var all cells
		for _, key := range x.encodings(name) {
			c, _ := stored.entries.Get(key)
			both := slices.Concat(all, c)
			if _, err := both.value(); err == nil { // counters that were pruned differently don't merge here
				all = both
			}
		}
		slices.SortFunc(all, func(a, b cell) int { return compareDots(a.dot, b.dot) })
		was, _ := k.entries.Get(name)
		k.set(name, was, all)
	}
	return k
}

// Translate converts delta, a change that replica has made to x.Value, into a delta for x.Stored. A
// key that appears once in x.Value may appear several times in x.Stored, because releases of a
// program may encode it differently.
//
// A removal applies to all encodings of the key. A put uses the shortest encoding, so that earlier
// releases still find the key. A longer encoding may contain fields that this release doesn't know.
func (x Index) Translate(delta Value, replica Replica) Value {
	change, ok := delta.(Keyed)
	if !ok || x.aliases.Len() == 0 {
		return delta
	}
	base, _ := x.Stored.(Keyed)
	k := base
	for name, put := range change.entries.All() {
		keys, target := x.encodings(name), ""
		if len(put) > 0 {
			target = slices.MinFunc(keys, func(a, b string) int { return cmp.Compare(len(a), len(b)) })
			k, _ = k.Put(replica, target, put[0].value)
			if put[0].value == nil {
				continue // adding to a set leaves the element's other encodings in place
			}
		}
		for _, key := range keys {
			if c, _ := k.entries.Get(key); len(put) == 0 || key != target && c.within(change.seen) {
				k, _ = k.Remove(key)
			}
		}
	}
	return k.Since(base, replica)
}

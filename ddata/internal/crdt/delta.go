package crdt

import (
	"slices"

	"github.com/troupe-go/troupe/ddata/internal/treap"
)

// Since returns one delta with all changes that replica has made to base to produce k. Its running
// time depends on the number of changes, not on the size of k. Merging the deltas of the individual
// changes would take quadratic time.
func (k Keyed) Since(base Keyed, replica Replica) Keyed {
	var b deltaBuilder
	for d := range treap.Diff(base.entries, k.entries) {
		if !d.Old.same(d.New) {
			b.entries.Set(d.Key, d.New)
			b.seen = d.Old.appendDots(b.seen)
		}
	}
	for n, end := base.seen.Next(replica).N, k.seen.Next(replica).N; n < end; n++ {
		b.seen = append(b.seen, Dot{replica, n})
	}
	return b.delta()
}

// Applies reports whether delta, which replica derived from base, would have its full effect on the
// later value current. It would not if replica has used the delta's sequence numbers for other
// changes in the meantime, or if the delta removes a key that has been written again.
func Applies(delta, base, current Value, replica Replica) bool {
	switch delta := delta.(type) {
	case Counter:
		was, _ := base.(Counter)
		is, _ := current.(Counter)
		return was.partOf(replica) == is.partOf(replica)
	case Keyed:
		was, _ := base.(Keyed)
		is, _ := current.(Keyed)
		if was.prefix != "" || is.prefix != "" {
			return false
		}
		for key, put := range delta.entries.All() {
			there, _ := is.entries.Get(key)
			if len(put) > 0 && was.seen.Next(replica) != is.seen.Next(replica) || len(put) == 0 && !there.within(delta.seen) {
				return false
			}
		}
		return true
	}
	return false
}

// Survives reports whether a value, into which a delta was merged, still has a key that the delta
// removes.
func Survives(value, delta Value) bool {
	k, _ := value.(Keyed)
	if d, ok := delta.(Keyed); ok && d.partial {
		for key, put := range d.entries.All() {
			if len(put) == 0 && k.Has(key) {
				return true
			}
		}
	}
	return false
}

func (c Counter) partOf(replica Replica) part {
	if at := slices.IndexFunc(c.parts, func(p part) bool { return p.replica == replica }); at >= 0 {
		return c.parts[at]
	}
	return part{}
}

package crdt

import (
	"slices"

	"github.com/troupe-go/troupe/internal/wire"
)

// cell is one write to a key of a [Keyed]: the write's id (its dot) and the value written. A dot
// has the same value on every replica, except that some replicas may have pruned the value's
// metadata.
type cell struct {
	dot   Dot
	value Value // value that was written; nil for an element of a set
}

// cells holds the current writes to one key, sorted by dot. There are several if replicas have
// written concurrently.
type cells []cell

func (c cells) find(dot Dot) (at int, ok bool) {
	return slices.BinarySearchFunc(c, dot, func(c cell, d Dot) int { return compareDots(c.dot, d) })
}

// merge combines two replicas' writes to one key, c and o, whose causal contexts are seen and
// oSeen. It keeps the writes that neither replica has removed: those that both have, and those that
// one has and the other has never seen.
func (c cells) merge(seen Context, o cells, oSeen Context, p *RetiredSets) (cells, error) {
	var merged cells
	for _, x := range c {
		at, both := o.find(x.dot)
		if both && !sameValue(x.value, o[at].value) {
			var err error
			if x.value, err = x.value.Merge(o[at].value, p); err != nil {
				return nil, err
			}
		}
		if both || !oSeen.Has(x.dot, p) {
			merged = append(merged, x)
		}
	}
	added := false
	for _, x := range o {
		if _, both := c.find(x.dot); !both && !seen.Has(x.dot, p) {
			merged, added = append(merged, x), true
		}
	}
	if added {
		slices.SortFunc(merged, func(a, b cell) int { return compareDots(a.dot, b.dot) })
	}
	return merged, merged.align(p)
}

// align prunes the counters in c, the concurrent values of one map key, so that all of them fold
// the same removed nodes into one total. They can then be merged without a [RetiredSets]. It
// modifies c in place.
func (c cells) align(p *RetiredSets) (err error) {
	var retired uint64
	for _, x := range c {
		if count, ok := x.value.(Counter); ok && err == nil {
			retired, err = p.join(retired, count.retired)
		}
	}
	for i, x := range c {
		if count, ok := x.value.(Counter); ok && err == nil && count.retired != retired {
			c[i].value, err = count.compactTo(retired, p)
		}
	}
	return err
}

// prune returns c, the concurrent versions of one key's counter, with the counts of some removed
// replicas folded into one total. set is the id of those replicas in p. The total is computed from
// the merge of all versions, and stored in each. If each version were pruned separately, a later
// merge would keep only the largest total, and could lose increments.
func (c cells) prune(set uint64, p *RetiredSets) (cells, error) {
	value, err := c.value()
	count, ok := value.(Counter)
	if err != nil || !ok || !count.traces(set, p) {
		return c, err
	}
	if count, err = count.compactTo(set, p); err != nil {
		return c, err
	}
	pruned := slices.Clone(c)
	for i, x := range c {
		if pruned[i].value, err = x.value.Merge(count.ofRetired(), p); err != nil {
			return c, err
		}
	}
	return pruned, nil
}

func sameValue(a, b Value) bool { return a == nil || b == nil || Same(a, b) }

func (c cells) value() (Value, error) {
	if len(c) == 0 {
		return nil, nil
	}
	v := c[0].value
	for _, x := range c[1:] {
		if v == nil || x.value == nil {
			continue
		}
		var err error
		if v, err = v.Merge(x.value, nil); err != nil {
			return nil, err
		}
	}
	return v, nil
}

func (c cells) append(b []byte) []byte {
	b = wire.AppendUvarint(b, uint64(len(c)))
	for _, x := range c {
		b = x.dot.append(b)
		b = wire.AppendBool(b, x.value != nil)
		if x.value != nil {
			b = Append(b, x.value)
		}
	}
	return b
}

func readCells(r *wire.Reader) cells {
	var c cells
	for range r.Count(dotSize + 1) {
		x := cell{dot: readDot(r)}
		if r.Bool() {
			x.value = ReadFrom(r)
		}
		if len(c) > 0 && compareDots(c[len(c)-1].dot, x.dot) >= 0 || x.dot.N == 0 {
			r.Fail("dots out of order")
			return nil
		}
		c = append(c, x)
	}
	return c
}

// same reports whether c and o hold the same writes. It compares their values with [Same].
func (c cells) same(o cells) bool {
	return slices.EqualFunc(c, o, func(a, b cell) bool { return a.dot == b.dot && sameValue(a.value, b.value) })
}

// within reports whether the causal context seen explicitly stores the id of every write in c; see
// [Context.lists].
func (c cells) within(seen Context) bool {
	return !slices.ContainsFunc(c, func(x cell) bool { return !seen.lists(x.dot) })
}

package crdt

import (
	"slices"

	"github.com/troupe-go/troupe/internal/wire"
)

// cell is a change that put a value under a key, with that value. A dot has the same value
// on every replica, except that it may have been pruned on some.
type cell struct {
	dot   Dot
	value Value // nil in sets
}

// cells are the current changes under a key, in the order of their dots. There are several
// if replicas have put values at the same time.
type cells []cell

func (c cells) find(dot Dot) (at int, ok bool) {
	return slices.BinarySearchFunc(c, dot, func(c cell, d Dot) int { return compareDots(c.dot, d) })
}

// merge returns the cells that neither side has removed: those on both sides, and those on
// one side that the other has never seen.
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

// align makes all counters refer to the same retired set, so that they merge without a [RetiredSets]. It
// changes c.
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

// prune returns the cells with pruned counters. Each gets what the others know of the retired set:
// after it has been summed up, they couldn't add what they miss.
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

// same reports whether two keys have the same changes, like [Same].
func (c cells) same(o cells) bool {
	return slices.EqualFunc(c, o, func(a, b cell) bool { return a.dot == b.dot && sameValue(a.value, b.value) })
}

// within reports whether a context lists all the changes.
func (c cells) within(seen Context) bool {
	return !slices.ContainsFunc(c, func(x cell) bool { return !seen.lists(x.dot) })
}

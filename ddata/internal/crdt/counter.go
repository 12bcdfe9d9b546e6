package crdt

import (
	"cmp"
	"slices"

	"github.com/troupe-go/troupe/internal/wire"
)

// Counter is a number that replicas increase and decrease. The zero Counter is 0.
type Counter struct {
	parts []part
	// retired is the id of a set of retired replicas (see [RetiredSets]). Their contributions to
	// the counter are combined into one part, under replica 0.
	retired uint64
}

// part is one replica's contribution to a counter: the totals of its increments and of its
// decrements. Both totals only grow, so the larger value is the newer one.
type part struct {
	replica  Replica
	up, down uint64
}

// Add adds n, which may be negative, and returns the new counter with its delta.
func (c Counter) Add(replica Replica, n int64) (next, delta Counter) {
	at, ok := slices.BinarySearchFunc(c.parts, replica, func(p part, r Replica) int { return cmp.Compare(p.replica, r) })
	p := part{replica: replica}
	if ok {
		p = c.parts[at]
	}
	if n >= 0 {
		p.up += uint64(n)
	} else {
		p.down += -uint64(n)
	}
	parts := slices.Clone(c.parts)
	if ok {
		parts[at] = p
	} else {
		parts = slices.Insert(parts, at, p)
	}
	return Counter{parts, c.retired}, Counter{parts: parts[at : at+1 : at+1]}
}

// Count returns the counter's value, modulo 2⁶⁴.
func (c Counter) Count() int64 {
	var sum uint64
	for _, p := range c.parts {
		sum += p.up - p.down
	}
	return int64(sum)
}

// Kind implements [Value].
func (Counter) Kind() Kind { return KindCounter }

// Merge implements [Value].
func (c Counter) Merge(other Value, p *RetiredSets) (Value, error) {
	o, ok := other.(Counter)
	if !ok {
		return nil, mismatch(c, other)
	}
	if c.retired == o.retired && o.covers(c) {
		return other, nil
	}
	retired, err := p.join(c.retired, o.retired)
	if err != nil {
		return nil, err
	}
	if c, err = c.compactTo(retired, p); err != nil {
		return nil, err
	}
	if o, err = o.compactTo(retired, p); err != nil {
		return nil, err
	}
	a, b := c.parts, o.parts
	merged := make([]part, 0, max(len(a), len(b)))
	for len(a) > 0 || len(b) > 0 {
		switch {
		case len(b) == 0 || len(a) > 0 && a[0].replica < b[0].replica:
			merged, a = append(merged, a[0]), a[1:]
		case len(a) == 0 || b[0].replica < a[0].replica:
			merged, b = append(merged, b[0]), b[1:]
		default:
			merged = append(merged, part{a[0].replica, max(a[0].up, b[0].up), max(a[0].down, b[0].down)})
			a, b = a[1:], b[1:]
		}
	}
	return Counter{merged, retired}, nil
}

// covers reports whether c includes every change of o. Both must have the same set of retired
// replicas. This case is common, because many counters are changed by only one node.
func (c Counter) covers(o Counter) bool {
	b := c.parts
	for _, x := range o.parts {
		for len(b) > 0 && b[0].replica < x.replica {
			b = b[1:]
		}
		if len(b) == 0 || b[0].replica != x.replica || b[0].up < x.up || b[0].down < x.down {
			return false
		}
	}
	return true
}

// compactTo returns c with the contributions of the replicas in the set retired combined into one
// total. That set must include the set c.retired. Nodes that have seen the same changes compute the
// same total. An outdated counter yields a smaller total, which a merge discards.
func (c Counter) compactTo(retired uint64, p *RetiredSets) (Counter, error) {
	if c.retired == retired {
		return c, nil
	}
	replicas, err := p.Get(retired)
	if err != nil {
		return c, err
	}
	var sum part
	var parts []part
	for _, x := range c.parts {
		if _, gone := slices.BinarySearch(replicas, x.replica); gone || x.replica == 0 {
			sum.up, sum.down = sum.up+x.up, sum.down+x.down
		} else {
			parts = append(parts, x)
		}
	}
	if sum != (part{}) {
		parts = slices.Insert(parts, 0, sum)
	}
	return Counter{parts, retired}, nil
}

// ofRetired returns a counter that holds only the combined contribution of c's retired replicas.
func (c Counter) ofRetired() Counter {
	if len(c.parts) > 0 && c.parts[0].replica == 0 {
		return Counter{c.parts[:1], c.retired}
	}
	return Counter{retired: c.retired}
}

// traces reports whether pruning the replicas in set affects c: one of them has contributed to c,
// or c was pruned before.
func (c Counter) traces(set uint64, p *RetiredSets) bool {
	return c.retired != 0 || slices.ContainsFunc(c.parts, func(x part) bool { return p.has(set, x.replica) })
}

func (c Counter) trace(b []byte, set uint64, p *RetiredSets) []byte {
	b = wire.AppendUvarint(b, c.retired)
	for _, x := range c.parts {
		if x.replica == 0 || p.has(set, x.replica) {
			b = x.append(b)
		}
	}
	return b
}

// Append implements [Value].
func (c Counter) Append(b []byte) []byte {
	b = wire.AppendUvarint(wire.AppendUvarint(b, c.retired), uint64(len(c.parts)))
	for _, p := range c.parts {
		b = p.append(b)
	}
	return b
}

func (p part) append(b []byte) []byte {
	return wire.AppendUvarint(wire.AppendUvarint(wire.AppendUint64(b, uint64(p.replica)), p.up), p.down)
}

func readCounter(r *wire.Reader) Counter {
	c := Counter{retired: r.Uvarint()}
	for range r.Count(10) {
		p := part{Replica(r.Uint64()), r.Uvarint(), r.Uvarint()}
		if n := len(c.parts); n > 0 && c.parts[n-1].replica >= p.replica {
			r.Fail("replicas out of order")
			return Counter{}
		}
		c.parts = append(c.parts, p)
	}
	return c
}

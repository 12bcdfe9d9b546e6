package crdt

import (
	"cmp"
	"slices"

	"github.com/troupe-go/troupe/internal/wire"
)

// Counter is a number that replicas increase and decrease. The zero Counter is 0.
type Counter struct {
	parts []part
	// retired is a set of replicas, known to a RetiredSets, that have no parts of their own. What they
	// have added is in the part of replica 0.
	retired uint64
}

// part is the sum that one replica has added and the sum that it has subtracted. Both only
// grow, so the larger value is the newer one.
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

// Count returns the number, modulo 2⁶⁴.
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

// covers reports whether a counter with the same retired set has nothing that o doesn't have. That is
// common: many counters are only changed by one node.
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

// compactTo returns the counter with another retired set, which must include its own. The parts of the
// replicas in it are added up. Nodes that have the same parts get the same sum; with older
// parts it is smaller, so that it loses when they merge.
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

// ofRetired returns only what the retired replicas have added.
func (c Counter) ofRetired() Counter {
	if len(c.parts) > 0 && c.parts[0].replica == 0 {
		return Counter{c.parts[:1], c.retired}
	}
	return Counter{retired: c.retired}
}

// traces reports whether pruning would change the counter.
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

package crdt

import (
	"cmp"
	"slices"

	"github.com/troupe-go/troupe/internal/wire"
)

// Context is a causal context: the set of the ids of all changes that a replica has seen. It lets a
// merge distinguish entries that the replica has never seen from entries that it has seen and
// removed. The zero Context is empty.
type Context struct {
	// first is a version vector. It holds, for each replica, the sequence number up to which all
	// changes have been seen.
	first dots
	// rest holds the changes that were seen although an earlier change of the same replica is
	// missing. Such gaps arise because deltas may arrive in any order.
	rest dots
	// retired is the id of a set of retired replicas (see [RetiredSets]). All changes of these
	// replicas count as seen, although the context doesn't list them.
	retired uint64
}

func (c Context) upTo(replica Replica) (n uint64, at int, ok bool) {
	at, ok = slices.BinarySearchFunc(c.first, replica, func(d Dot, r Replica) int { return cmp.Compare(d.Replica, r) })
	if ok {
		n = c.first[at].N
	}
	return n, at, ok
}

// Has reports whether the change with the id dot has been seen. All changes by removed replicas
// that were pruned from c count as seen; p is used to look up those replicas.
func (c Context) Has(dot Dot, p *RetiredSets) bool {
	return c.lists(dot) || p.has(c.retired, dot.Replica)
}

// lists reports whether c explicitly stores the change id dot. Unlike Has, it doesn't assume that c
// contains all changes of the removed replicas that were pruned from it.
func (c Context) lists(dot Dot) bool {
	n, _, _ := c.upTo(dot.Replica)
	return dot.N <= n || c.rest.has(dot)
}

// Next returns the id for the next change by replica. c must contain all earlier changes of that
// replica.
func (c Context) Next(replica Replica) Dot {
	n, _, _ := c.upTo(replica)
	return Dot{replica, n + 1}
}

// With returns c with dot added.
func (c Context) With(dot Dot) Context {
	if c.lists(dot) {
		return c
	}
	if n, at, ok := c.upTo(dot.Replica); dot.N != n+1 {
		c.rest = c.rest.with(dot)
	} else {
		first := slices.Clone(c.first)
		if ok {
			first[at].N = dot.N
			c.first = first
		} else {
			c.first = slices.Insert(first, at, dot)
		}
	}
	return c.compact()
}

// Join returns the union of c and o.
func (c Context) Join(o Context, p *RetiredSets) (Context, error) {
	retired, err := p.join(c.retired, o.retired)
	if err != nil {
		return c, err
	}
	return c.union(o).prune(retired, p), nil
}

// prune returns a smaller copy of c that no longer lists the changes made by certain removed
// replicas. retired is the id under which p stores the set of those replicas, and the copy records
// only that id. The id replaces the one from any earlier pruning of c, so the new set must include
// the earlier set.
func (c Context) prune(retired uint64, p *RetiredSets) Context {
	if retired == 0 {
		return c
	}
	without := func(d dots) dots {
		gone := func(dot Dot) bool { return p.has(retired, dot.Replica) }
		if !slices.ContainsFunc(d, gone) {
			return d
		}
		return slices.DeleteFunc(slices.Clone(d), gone)
	}
	return Context{without(c.first), without(c.rest), retired}
}

// union returns a context with the change ids (dots) that c or o stores individually or in its
// version vector. The caller must set the result's field retired, which covers the changes of
// pruned replicas.
func (c Context) union(o Context) Context {
	switch {
	case len(o.first) == 0 && len(o.rest) == 0:
		return c
	case len(c.first) == 0 && len(c.rest) == 0:
		return o
	}
	joined := Context{first: make(dots, 0, max(len(c.first), len(o.first)))}
	a, b := c.first, o.first
	for len(a) > 0 || len(b) > 0 {
		switch {
		case len(b) == 0 || len(a) > 0 && a[0].Replica < b[0].Replica:
			joined.first, a = append(joined.first, a[0]), a[1:]
		case len(a) == 0 || b[0].Replica < a[0].Replica:
			joined.first, b = append(joined.first, b[0]), b[1:]
		default:
			joined.first = append(joined.first, Dot{a[0].Replica, max(a[0].N, b[0].N)})
			a, b = a[1:], b[1:]
		}
	}
	if len(c.rest)+len(o.rest) > 0 {
		joined.rest = slices.Concat(c.rest, o.rest)
		slices.SortFunc(joined.rest, compareDots)
		joined.rest = slices.Compact(joined.rest)
	}
	return joined.compact()
}

// compact normalises c, so that equal sets of changes have equal representations. For each replica,
// c.first covers the changes from 1 up to some number, and c.rest lists further changes
// individually. compact extends c.first as far as it can. For example, "up to 3, plus 4 and 7"
// becomes "up to 4, plus 7".
func (c Context) compact() Context {
	if len(c.rest) == 0 {
		return c
	}
	first, cloned := c.first, false
	var rest dots
	for _, dot := range c.rest { // sorted, so a single pass is enough
		n, at, ok := Context{first: first}.upTo(dot.Replica)
		if dot.N <= n {
			continue
		}
		if dot.N > n+1 {
			rest = append(rest, dot)
			continue
		}
		if !cloned {
			first, cloned = slices.Clone(first), true
		}
		if ok {
			first[at].N = dot.N
		} else {
			first = slices.Insert(first, at, dot)
		}
	}
	return Context{first, rest, c.retired}
}

func (c Context) append(b []byte) []byte {
	return wire.AppendUvarint(c.rest.append(c.first.append(b)), c.retired)
}

func readContext(r *wire.Reader) Context {
	c := Context{readDots(r), readDots(r), r.Uvarint()}
	for i := 1; i < len(c.first); i++ {
		if c.first[i].Replica == c.first[i-1].Replica {
			r.Fail("replica %x twice in a context", c.first[i].Replica)
		}
	}
	return c.compact()
}

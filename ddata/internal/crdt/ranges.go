package crdt

import (
	"iter"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/ddata/internal/treap"
	"github.com/troupe-go/troupe/internal/wire"
)

// Two replicas find the entries in which they differ by range-based set reconciliation. They take
// turns: each compares the sums of the other's ranges of keys with its own, and splits the ranges
// that differ, until a range is small enough to list. Neither keeps any state, so the values may
// change between turns.

// fanout is the maximum number of subranges into which a differing key range is split. A range with
// at most fanout entries is listed instead of split.
const fanout = 16

// Summary describes key ranges of a [Keyed] or a [Grow], mostly by checksums, so that another
// replica can find the entries in which it differs.
type Summary struct {
	// Seen is the causal context of the summarised value, if that value is a [Keyed].
	Seen   Context
	ranges []keyRange
}

// keyRange summarises the entries whose keys are in the interval [from, to). An empty to means that
// there is no upper bound.
type keyRange struct {
	from, to string
	kind     rangeKind
	sum      uint64
	dots     dots
}

// rangeKind specifies which information a keyRange carries. The numbers are part of the wire
// format, and must never change.
type rangeKind byte

const (
	rangeSummed rangeKind = 0 // the range carries only the checksum of its entries
	// rangeListed marks a range that carries the dots of all its entries, as well as their
	// checksum. A [Grow] has no dots, and sends the elements in a separate delta.
	rangeListed rangeKind = 1
	// rangeRemoved marks a range that carries the dots of entries which the receiver has listed,
	// but the sender has removed.
	rangeRemoved rangeKind = 2
)

// Empty reports whether the summary has no ranges, so that a reconciliation is complete.
func (s Summary) Empty() bool { return len(s.ranges) == 0 }

// Reconcilable reports whether a value is a set or a map with so much content that finding a difference
// is cheaper than sending the value.
func Reconcilable(v Value) bool {
	g, ok := v.(Grow)
	return ok && g.Len() >= largeKeys || IsLarge(v)
}

// Summarize returns a [Summary] with one checksum over all entries of the set or map v. A replica
// sends it to another replica to start the search for differing entries; see [Reconcile].
func Summarize(v Value) Summary {
	if g, ok := v.(Grow); ok {
		return Summary{ranges: []keyRange{g.summed().whole()}}
	}
	k, _ := v.(Keyed)
	return Summary{k.seen, []keyRange{k.summed().whole()}}
}

// Turn is the result of one step of a reconciliation, in which a replica compares its value with
// another replica's [Summary].
type Turn struct {
	// Own is a delta for this replica, and Theirs a delta for the other replica. Either may be nil.
	Own, Theirs Value
	// Reply is the summary to send to the other replica, after the delta Theirs.
	Reply Summary
}

// Reconcile performs one step of the exchange by which two replicas synchronise a value without
// sending all of it. It compares the local value v with theirs, a summary of the other replica's
// value, and returns the resulting deltas and the reply to send. ok is false if the values can't be
// reconciled this way, and must be exchanged whole.
//
// For the values to converge, the replicas must take turns calling Reconcile until a reply is
// empty. Each must also send the result of [Keyed.Unseen] before its reply.
func Reconcile(v Value, theirs Summary, p *RetiredSets) (t Turn, ok bool) {
	switch v := v.(type) {
	case Grow:
		return v.reconcile(theirs), true
	case Keyed:
		if v.seen.retired == theirs.Seen.retired {
			return v.reconcile(theirs, p), true
		}
	}
	return t, false
}

func (g Grow) reconcile(theirs Summary) (t Turn) {
	var elements treap.Builder[struct{}]
	own := g.summed()
	for _, r := range theirs.ranges {
		switch first, end := own.ranks(r); {
		case own.sum(first, end) == r.sum:
			continue
		case r.kind != rangeSummed:
		case end-first > fanout:
			t.Reply.ranges = own.split(t.Reply.ranges, r)
			continue
		default:
			t.Reply.ranges = append(t.Reply.ranges, keyRange{from: r.from, to: r.to, kind: rangeListed, sum: own.sum(first, end)})
		}
		for element := range own.in(r) {
			elements.Set(element, struct{}{})
		}
	}
	if delta := (Grow{elements.Map()}); delta.Len() > 0 {
		t.Theirs = delta
	}
	return t
}

func (k Keyed) reconcile(theirs Summary, p *RetiredSets) Turn {
	var forOwn, forThem deltaBuilder
	own, reply := k.summed(), Summary{Seen: k.seen}
	for _, r := range theirs.ranges {
		switch first, end := own.ranks(r); {
		case r.kind == rangeRemoved:
			k.removeIn(r, r.dots.has, &forOwn)
		case own.sum(first, end) == r.sum:
		case r.kind == rangeSummed && end-first > fanout:
			reply.ranges = own.split(reply.ranges, r)
		case r.kind == rangeSummed:
			reply.ranges = append(reply.ranges, keyRange{r.from, r.to, rangeListed, own.sum(first, end), k.dotsIn(r)})
		default:
			live := k.dotsIn(r)
			if slices.Equal(live, r.dots) { // the counters of a dot were pruned on one replica only
				for key, c := range own.in(r) {
					forThem.set(key, c, nil)
				}
			}
			k.removeIn(r, func(d Dot) bool { return !r.dots.has(d) && theirs.Seen.Has(d, p) }, &forOwn)
			removed := slices.DeleteFunc(slices.Clone(r.dots), func(d Dot) bool { return live.has(d) || !k.seen.Has(d, p) })
			if len(removed) > 0 {
				reply.ranges = append(reply.ranges, keyRange{from: r.from, to: r.to, kind: rangeRemoved, dots: removed})
			}
		}
	}
	// The other replica may have replaced a cell rather than removed it. Dropping the cell without
	// having its replacement would lose an entry.
	if _, covered := theirs.Seen.minus(k.seen, 0); !covered {
		return Turn{Theirs: forThem.change(), Reply: reply}
	}
	return Turn{forOwn.change(), forThem.change(), reply}
}

func (k Keyed) dotsIn(r keyRange) (all dots) {
	for _, c := range k.summed().in(r) {
		all = c.appendDots(all)
	}
	slices.SortFunc(all, compareDots)
	return slices.Compact(all)
}

// removeIn calls removed with the [Dot] (the unique id) of each write in the key range r. If the
// result is true, it adds the removal of that write to the delta b.
func (k Keyed) removeIn(r keyRange, removed func(Dot) bool, b *deltaBuilder) {
	gone := func(x cell) bool { return removed(x.dot) }
	for key, c := range k.summed().in(r) {
		if slices.ContainsFunc(c, gone) {
			b.set(key, slices.DeleteFunc(slices.Clone(c), gone), c)
		}
	}
}

// summed pairs a map with the hash function for its entries, to compute checksums of key ranges.
// Replicas compare these checksums, so the function must not change between releases.
type summed[V any] struct {
	entries treap.Map[V]
	hash    func(key string, value V) uint64
}

func (g Grow) summed() summed[struct{}] {
	return summed[struct{}]{g.elements, func(element string, _ struct{}) uint64 { return xxhash.Sum64String(element) }}
}

func (k Keyed) summed() summed[cells] {
	var b []byte
	return summed[cells]{k.entries, func(_ string, c cells) uint64 {
		b = c.append(b[:0]) // a dot belongs to one key, so the key, which may be long, adds nothing
		return xxhash.Sum64(b)
	}}
}

func (s summed[V]) whole() keyRange { return keyRange{sum: s.sum(0, s.entries.Len())} }

// ranks returns the zero-based positions, in key order, of the first entry in the key range r and
// of the first entry after r.
func (s summed[V]) ranks(r keyRange) (first, end int) {
	if r.to == "" {
		return s.entries.Rank(r.from), s.entries.Len()
	}
	return s.entries.Rank(r.from), s.entries.Rank(r.to)
}

func (s summed[V]) sum(first, end int) uint64 {
	return s.entries.Sum(end, s.hash) - s.entries.Sum(first, s.hash)
}

func (s summed[V]) in(r keyRange) iter.Seq2[string, V] {
	return func(yield func(string, V) bool) {
		for key, value := range s.entries.From(r.from) {
			if r.to != "" && key >= r.to || !yield(key, value) {
				return
			}
		}
	}
}

// split divides r, which must have more than fanout entries, into subranges of similar size, and
// appends them with their checksums to all.
func (s summed[V]) split(all []keyRange, r keyRange) []keyRange {
	first, end := s.ranks(r)
	// Tiny subranges cost more than listing their entries.
	parts := min(fanout, (end-first+fanout/2-1)/(fanout/2))
	for i, from := 1, r.from; i <= parts; i++ {
		next, to := first+(end-first)/(parts-i+1), r.to
		if i < parts {
			to = separator(s.entries.KeyAt(next-1), s.entries.KeyAt(next))
		}
		all = append(all, keyRange{from: from, to: to, sum: s.sum(first, next)})
		first, from = next, to
	}
	return all
}

// separator returns the shortest prefix of key that sorts after smaller. smaller must be less than
// key.
func separator(smaller, key string) string {
	n := 0
	for n < len(smaller) && smaller[n] == key[n] {
		n++
	}
	return key[:n+1]
}

// Append appends the encoded summary to b. A range that begins where the last one ends omits its
// beginning.
func (s Summary) Append(b []byte) []byte {
	b = wire.AppendUvarint(s.Seen.append(b), uint64(len(s.ranges)))
	end := ""
	for _, r := range s.ranges {
		b = wire.AppendBool(b, r.from != end)
		if r.from != end {
			b = wire.AppendString(b, r.from)
		}
		b, end = r.dots.append(wire.AppendUint64(append(wire.AppendString(b, r.to), byte(r.kind)), r.sum)), r.to
	}
	return b
}

// rangeSize is the smallest size of an encoded range in bytes.
const rangeSize = 12

// ReadSummary reads a summary written by [Summary.Append]. Errors are recorded in r.
func ReadSummary(r *wire.Reader) Summary {
	s, end := Summary{Seen: readContext(r)}, ""
	for i := range r.Count(rangeSize) {
		from := end
		if r.Bool() {
			from = r.String()
		}
		next := keyRange{from, r.String(), rangeKind(r.Byte()), r.Uint64(), readDots(r)}
		if next.kind > rangeRemoved {
			r.Fail("range of kind %d", next.kind)
		} else if from < end || i > 0 && end == "" || next.to != "" && next.to <= from {
			r.Fail("ranges out of order")
		}
		s.ranges, end = append(s.ranges, next), next.to
	}
	return s
}

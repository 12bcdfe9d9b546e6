package core

import (
	"iter"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Limits for a message that compares keys, and for a page.
const (
	maxDigests = 2000
	pageKeys   = 2000
	pageBytes  = 1 << 20
)

// compare sends another node the digests of one part of the keys. The next call uses the
// next part.
func (c *Core) compare(now time.Time, out *Output) {
	c.refresh(now)
	c.advanceHistories()
	if c.entries.Len() == 0 {
		return
	}
	parts := c.parts()
	c.part = (c.part + 1) % parts
	if len(c.peers) == 0 {
		return
	}
	peer := c.peers[c.cfg.Random.IntN(len(c.peers))]
	if c.entries.Len() >= minSummed && contains(c.greeted, peer) {
		out.send(peer, Digests{Part: c.part, Parts: parts, Sum: c.sumOf(now, c.part, parts)})
	} else {
		out.send(peer, c.digests(now, peer, c.part, parts))
	}
}

// minSummed is the number of keys from which on nodes compare the sum of a part before its digests.
const minSummed = 64

// answerSum answers with the digests of a part if its sum differs.
func (c *Core) answerSum(now time.Time, from membership.Node, m Digests, out *Output) {
	if c.sumOf(now, m.Part, m.Parts) != m.Sum {
		out.send(from, c.digests(now, from, m.Part, m.Parts))
		return
	}
	agree := func(key string) {
		if e, ok := c.entries.Get(key); ok && c.slots[e.slot].in(m.Part, m.Parts) {
			c.needsExchange(e, from, true)
		}
	}
	for key := range c.partSums.large { //det:ok each is changed by itself
		agree(key)
	}
	for key := range c.omitted { //det:ok each is changed by itself
		agree(key)
	}
}

func (c *Core) inPart(part, parts uint32) iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		for _, s := range c.slots {
			if s.in(part, parts) && !yield(s.entry) {
				return
			}
		}
	}
}

// parts returns into how many parts this node divides its keys.
func (c *Core) parts() uint32 { return uint32(c.entries.Len()/maxDigests + 1) }

// digests returns the digests of one part of the keys for a node.
func (c *Core) digests(now time.Time, to membership.Node, part, parts uint32) Digests {
	m, incremental := Digests{Part: part, Parts: parts}, contains(c.greeted, to)
	for e := range c.inPart(part, parts) {
		if c.advertises(now, e) {
			m.Keys = append(m.Keys, Digest{e.Key, e.digestFor(incremental)})
		}
	}
	return m
}

// advertises reports whether nodes that don't know a key should hear of it. Nodes of earlier releases
// count from when they learn of a tombstone, so a fading one would begin anew there.
func (c *Core) advertises(now time.Time, e *entry) bool {
	return e.Value != nil || !c.isFading(now, e.Deleted)
}

// answerDigests compares the digests of another node with this node's data. It reconciles the large values
// that differ. It sends the other values that differ, and asks for the other node's.
func (c *Core) answerDigests(now time.Time, from membership.Node, m Digests, out *Output) {
	type theirs struct {
		sum      uint64
		compared bool
	}
	known, incremental := make(map[string]theirs, len(m.Keys)), contains(c.greeted, from)
	for _, d := range m.Keys {
		known[d.Key] = theirs{sum: d.Sum}
	}
	var want, differ []string
	for e := range c.inPart(m.Part, m.Parts) {
		t, ok := known[e.Key]
		switch {
		case m.Parts == handOverParts: // its keys are listed, and its sender wants no values
			continue
		case !ok && c.advertises(now, e):
			differ = append(differ, e.Key)
		case ok && c.needsExchange(e, from, t.sum == e.digestFor(incremental)) && !c.beginReconciliation(from, e, out):
			want, differ = append(want, e.Key), append(differ, e.Key)
		}
		if ok {
			known[e.Key] = theirs{compared: true}
		}
	}
	for _, d := range m.Keys {
		if known[d.Key].compared {
			continue
		}
		if e, ok := c.entries.Get(d.Key); !ok || e.digestFor(incremental) != d.Sum {
			want = append(want, d.Key)
		}
	}
	if len(want) > 0 {
		out.send(from, Want{want})
	}
	c.sendValues(from, differ, out)
}

// maxMismatches is how many comparisons in a row must find a difference in a large value that keeps
// changing before nodes reconcile or exchange it.
const maxMismatches = 3

// needsExchange reports whether two nodes must reconcile or exchange a value, given whether their digests are equal.
// If a large value is changing, a delta in flight is the likely cause of a difference.
func (c *Core) needsExchange(e *entry, from membership.Node, equal bool) bool {
	if source, ok := c.omitted[e.Key]; ok && equal && (source == from || !contains(c.members, source)) {
		delete(c.omitted, e.Key)
	}
	l := e.large
	if l == nil {
		return !equal
	}
	changing := l.compared != e.version
	l.compared = e.version
	l.mismatches++
	if !equal && changing && l.mismatches < maxMismatches {
		return false
	}
	l.mismatches = 0
	return !equal
}

// sendValues sends whole values: as many small ones as fit into a message, and one of the others. So
// no key can keep the others from being repaired.
func (c *Core) sendValues(to membership.Node, keys []string, out *Output) {
	var small, large []Item
	size := 0
	for _, key := range keys {
		switch e, ok := c.entries.Get(key); {
		case !ok || e.measure() > c.cfg.ItemBytes:
		case e.size >= pageBytes:
			large = append(large, e.Item)
		case c.fits(size, e.size):
			small, size = append(small, e.Item), size+e.size
		}
	}
	if len(small) > 0 {
		out.send(to, Changes{Items: small})
	}
	if len(large) > 0 {
		out.send(to, Changes{Items: []Item{large[c.cfg.Random.IntN(len(large))]}})
	}
}

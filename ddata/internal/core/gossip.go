package core

import (
	"iter"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Target sizes of messages: the number of digests in a gossip message, and the number of keys and
// bytes in a page of the initial copy.
const (
	maxDigests = 2000
	pageKeys   = 2000
	pageBytes  = 1 << 20
)

// compare starts a round of gossip. It sends a random peer the digests of the keys in one hash
// partition, or only the sum of these digests. Successive calls cycle through the partitions.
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
	// A sum has no marks, so it would present incomplete values as complete; see copyMark.
	if c.entries.Len() >= minSummed && contains(c.greeted, peer) && len(c.omitted) == 0 {
		out.send(peer, Digests{Part: c.part, Parts: parts, Sum: c.sumOf(now, c.part, parts)})
	} else {
		out.send(peer, c.digests(now, peer, c.part, parts))
	}
}

// minSummed is the number of keys at which gossip starts to send one checksum per partition. The
// digests of the individual keys then follow only if the checksums differ.
const minSummed = 64

// answerSum compares the checksum in m with this node's checksum of the same partition of the keys.
// If they differ, it replies with the digests of the partition's keys.
func (c *Core) answerSum(now time.Time, from membership.Node, m Digests, out *Output) {
	if c.sumOf(now, m.Part, m.Parts) != m.Sum {
		out.send(from, c.digests(now, from, m.Part, m.Parts))
		return
	}
	// Equal sums imply equal values. Record that for the keys that track comparisons: reset the
	// mismatch counts of large values, and mark incomplete values as complete.
	agree := func(key string) {
		if e, ok := c.entries.Get(key); ok && c.slots[e.slot].in(m.Part, m.Parts) {
			c.endOmission(key, from)
			e.needsExchange(true)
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

// parts returns the number of hash partitions into which this node divides its keys for gossip.
func (c *Core) parts() uint32 { return uint32(c.entries.Len()/maxDigests + 1) }

// digests builds a gossip message for the given node. It divides the keys into parts hash
// partitions, and lists the digest of each key in the partition with the index part.
func (c *Core) digests(now time.Time, to membership.Node, part, parts uint32) Digests {
	m, incremental := Digests{Part: part, Parts: parts}, contains(c.greeted, to)
	for e := range c.inPart(part, parts) {
		if c.advertises(now, e) {
			m.Keys = append(m.Keys, Digest{e.Key, e.digestFor(incremental) + uint64(c.markFor(e.Key, to))})
		}
	}
	return m
}

// advertises reports whether gossip should offer e to nodes that don't have its key. It is false
// for a tombstone in the second half of its lifetime, because a node whose clock is ahead may
// already have forgotten the tombstone, and would ask for it in every round.
func (c *Core) advertises(now time.Time, e *entry) bool {
	return e.Value != nil || !c.isFading(now, e.Deleted)
}

// answerDigests compares another node's digests with this node's data. For a large value that
// differs, it starts a reconciliation, which transfers only the differing entries. For any other
// value that differs, it sends the local value and requests the remote one.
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
		case m.Parts == transferParts: // a leaving node wants no values; the next loop checks its keys
			continue
		case !ok && c.advertises(now, e):
			differ = append(differ, e.Key)
		case ok && e.needsExchange(c.compareMarked(e, from, t.sum)) && !c.beginReconciliation(from, e, out):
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

// needsExchange records the result of comparing e's digest with that of another node, and reports
// whether the nodes must reconcile or exchange the value. equal is true if the digests matched. For
// a large value that keeps changing, the first few mismatches are ignored, because their likely
// cause is a delta that is still in flight.
func (e *entry) needsExchange(equal bool) bool {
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

// sendValues sends the whole values of keys to the given node. It sends as many small values as fit
// into one message, and one randomly chosen large value in a second message. Thus a large value
// can't prevent the repair of other keys. It reports the values that fit into no message.
func (c *Core) sendValues(to membership.Node, keys []string, out *Output) {
	var small, large []Item
	var omitted []string
	size := 0
	for _, key := range keys {
		switch e, ok := c.entries.Get(key); {
		case !ok:
		case e.measure() > c.cfg.ItemBytes:
			omitted = append(omitted, key)
		case e.size >= pageBytes:
			large = append(large, e.Item)
		case c.fits(size, e.size):
			small, size = append(small, e.Item), size+e.size
		}
	}
	if len(omitted) > 0 {
		out.send(to, omissionReport(omitted))
	}
	if len(small) > 0 {
		out.send(to, Changes{Items: small})
	}
	if len(large) > 0 {
		out.send(to, Changes{Items: []Item{large[c.cfg.Random.IntN(len(large))]}})
	}
}

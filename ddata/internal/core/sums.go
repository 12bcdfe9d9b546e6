package core

import (
	"time"

	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// partSums maintains a checksum for each hash partition of the keys: the sum of the digests of its
// entries. Only changed entries are hashed again, so the cost of a gossip round doesn't grow with
// the number of keys.
type partSums struct {
	sums  []uint64 // checksum of each partition of the keys
	stale []*entry // entries whose share of the checksums must be recomputed
	// large holds, by key, the entries whose set or map was large enough for incremental hashing
	// when the checksums were last updated.
	large map[string]*entry
	// faded is a cursor into Core.deletions. The tombstones before it are past half of their
	// lifetime, and are already excluded from the checksums.
	faded string
}

func (p *partSums) add(hash, digest uint64) {
	if len(p.sums) > 0 {
		p.sums[hash%uint64(len(p.sums))] += digest
	}
}

// outdate queues e to be rehashed by the next [Core.refresh].
func (p *partSums) outdate(e *entry) {
	if !e.stale {
		e.stale, p.stale = true, append(p.stale, e)
	}
}

// refresh rehashes the entries that have changed, and updates the partitions' checksums and the
// size statistics.
func (c *Core) refresh(now time.Time) {
	p := &c.partSums
	for timed := range c.deletions.From(p.faded) {
		e, _ := c.entries.Get(timed[8:])
		if !c.isFading(now, e.Deleted) {
			break
		}
		p.outdate(e)
		p.faded = timed + "\x00"
	}
	var buffer []byte
	for _, e := range p.stale {
		e.stale = false
		if e.slot == dropped {
			continue
		}
		if e.hashed != e.version && !crdt.IsLarge(e.Value) {
			e.large, buffer = nil, e.rehash(buffer)
		}
		s, digest := &c.slots[e.slot], e.digestFor(true)
		if !c.advertises(now, e) {
			digest = 0
		}
		p.add(s.hash, digest-s.summand)
		s.summand = digest
		if e.large != nil {
			p.large[e.Key] = e
		} else {
			delete(p.large, e.Key)
		}
		c.countSize(e)
	}
	p.stale = nil
	if parts := c.parts(); len(p.sums) != int(parts) {
		p.sums = make([]uint64, parts)
		for _, s := range c.slots {
			p.add(s.hash, s.summand)
		}
	}
}

// sumOf divides the keys into parts hash partitions, and returns the checksum of the partition with
// the index part. It never returns 0, which in a [Digests] message means that there is no checksum.
func (c *Core) sumOf(now time.Time, part, parts uint32) (sum uint64) {
	c.refresh(now)
	if len(c.partSums.sums) == int(parts) {
		return max(c.partSums.sums[part], 1)
	}
	for _, s := range c.slots {
		if s.in(part, parts) {
			sum += s.summand
		}
	}
	return max(sum, 1)
}

// advanceHistories records the current version of each large set or map at the start of a gossip
// round. Recent versions are kept so that other nodes can be sent only the changes, instead of the
// whole value.
func (c *Core) advanceHistories() {
	for _, e := range c.partSums.large { //det:ok each is changed by itself
		if k, ok := e.Value.(crdt.Keyed); ok && e.large != nil {
			e.large.history.advance(k)
		}
	}
}

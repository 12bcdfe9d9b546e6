package core

import (
	"time"

	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// partSums has the sum of the digests in each part of the keys. Only entries that have changed are hashed
// again, so the time of a comparison doesn't grow with the number of keys.
type partSums struct {
	sums  []uint64          // for as many parts as this node had at the last refresh
	stale []*entry          // entries whose slots have outdated digests
	large map[string]*entry // entries that were large at the last refresh
	faded string            // the deletionKey before which all tombstones are fading
}

func (p *partSums) add(hash, digest uint64) {
	if len(p.sums) > 0 {
		p.sums[hash%uint64(len(p.sums))] += digest
	}
}

// outdate has the next refresh visit an entry.
func (p *partSums) outdate(e *entry) {
	if !e.stale {
		e.stale, p.stale = true, append(p.stale, e)
	}
}

// refresh brings the digests in the slots, the sums and the sizes up to date.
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

// sumOf returns the sum of the digests in one part of the keys. It is never 0.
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

// advanceHistories tells the histories of all large values that a round of gossip begins.
func (c *Core) advanceHistories() {
	for _, e := range c.partSums.large { //det:ok each is changed by itself
		if k, ok := e.Value.(crdt.Keyed); ok && e.large != nil {
			e.large.history.advance(k)
		}
	}
}

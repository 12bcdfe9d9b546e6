package postgres

import "github.com/troupe-go/troupe/actor"

// maxCachedHeads is the default capacity of each of the two generations of a [headCache]. After an
// id is evicted, its next append needs two round trips instead of one.
const maxCachedHeads = 1 << 15

// headCache holds the heads that a writer was the last to change. The writer may append to their
// ids without reading the heads again, as long as its row in the writer table exists. When the
// recent generation is full, it replaces the older one; this needs half the memory of an LRU list.
type headCache struct {
	// recent and older are the two halves of the cache of heads. New entries go into recent, which
	// replaces older when it is full. Lookups try recent first.
	recent, older generation
	// most is the number of heads that each of the cache's two halves can hold. Values below
	// maxCachedHeads, such as 0, mean maxCachedHeads.
	most  int
	batch uint64 // serial number of the batch of writes being processed
}

// generation is one half of a [headCache]. Its map holds indexes into a slice, so that an entry can
// be read and updated with a single map lookup.
type generation struct {
	places map[string]int32 // maps a persistence id to the index of its cached head
	all    []cachedHead
}

// cachedHead is the state of a persistence id after the writer's last write to it.
type cachedHead struct {
	fence     actor.Epoch
	highest   uint64
	seenIn    uint64 // number of the last batch that contained a write for this id
	forgotten bool
}

// get returns the cached head of id, or nil. The pointer is valid until the next call of add.
func (g *generation) get(id string) *cachedHead {
	if place, ok := g.places[id]; ok {
		return &g.all[place]
	}
	return nil
}

func (g *generation) add(id string, head cachedHead) {
	if g.places == nil {
		g.places = map[string]int32{}
	}
	g.places[id] = int32(len(g.all))
	g.all = append(g.all, head)
}

func (c *headCache) get(id string) *cachedHead {
	if head := c.recent.get(id); head != nil {
		return head
	}
	return c.older.get(id)
}

func (c *headCache) put(id string, head cachedHead) {
	if known := c.recent.get(id); known != nil {
		*known = head
		return
	}
	c.recent.add(id, head)
	if len(c.recent.all) >= max(c.most, maxCachedHeads) {
		c.recent, c.older = generation{}, c.recent
	}
}

// beginBatch starts a new batch of writes. Call it before calling covers for each write of the
// batch.
func (c *headCache) beginBatch() { c.batch++ }

// covers reports whether w can be stored without reading its head from the database. That requires
// w to be the batch's first write for its id, and to append events with the cached epoch and the
// next sequence number.
func (c *headCache) covers(w *write) bool {
	head := c.get(w.id)
	if head == nil || head.forgotten || head.seenIn == c.batch {
		return false
	}
	head.seenIn = c.batch
	return len(w.events) > 0 && head.fence == w.epoch && head.highest+1 == w.events[0].Seq
}

// appended updates the cache after the events of w have been stored.
func (c *headCache) appended(w *write) {
	c.put(w.id, cachedHead{fence: w.epoch, highest: w.events[len(w.events)-1].Seq})
}

// forget invalidates the cached heads of ids.
func (c *headCache) forget(ids []string) {
	for _, id := range ids {
		if head := c.get(id); head != nil {
			head.forgotten = true
		}
	}
}

// forgetAll empties the cache.
func (c *headCache) forgetAll() { c.recent, c.older = generation{}, generation{} }

// learn updates the cache after tx has committed. It caches each head of tx that records the
// transaction's own writer as the last to have changed it.
func (c *headCache) learn(tx *transaction) {
	for id, h := range tx.heads {
		if h.writer == tx.writer && !h.locked {
			c.put(id, cachedHead{fence: h.Fence, highest: h.Highest})
		}
	}
}

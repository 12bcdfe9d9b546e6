package postgres

import "github.com/troupe-go/troupe/actor"

// maxClaims is how many heads each generation of a writer's claims has. An id that the writer has forgotten
// costs its next append a transaction with two round trips.
const maxClaims = 1 << 15

// claims has the heads whose writer this one is: it may append to them without reading them. They are
// valid while the writer has its row in the database. Two generations take half the memory of an LRU list.
type claims struct {
	recent, older generation // a claim in recent hides one to the same head in older
	most          int        // in a generation; 0: maxClaims
	batch         uint64     // the number of the current batch
}

// generation keeps its claims beside its map, so that one look-up serves to read and to change a claim.
type generation struct {
	places map[string]int32 // in all
	all    []claim
}

// claim is what a head has since the writer last wrote to it.
type claim struct {
	fence     actor.Epoch
	highest   uint64
	seenIn    uint64 // the last batch with a write to the head
	forgotten bool
}

// get returns the claim to a head, or nil. The pointer is valid until the next add.
func (g *generation) get(id string) *claim {
	if place, ok := g.places[id]; ok {
		return &g.all[place]
	}
	return nil
}

func (g *generation) add(id string, head claim) {
	if g.places == nil {
		g.places = map[string]int32{}
	}
	g.places[id] = int32(len(g.all))
	g.all = append(g.all, head)
}

func (c *claims) get(id string) *claim {
	if head := c.recent.get(id); head != nil {
		return head
	}
	return c.older.get(id)
}

func (c *claims) put(id string, head claim) {
	if known := c.recent.get(id); known != nil {
		*known = head
		return
	}
	c.recent.add(id, head)
	if len(c.recent.all) >= max(c.most, maxClaims) {
		c.recent, c.older = generation{}, c.recent
	}
}

// beginBatch precedes the calls of covers for the writes of a batch.
func (c *claims) beginBatch() { c.batch++ }

// covers reports whether a write is the first of the batch for its head, and appends events that come next by the
// rules of the journal.
func (c *claims) covers(w *write) bool {
	head := c.get(w.id)
	if head == nil || head.forgotten || head.seenIn == c.batch {
		return false
	}
	head.seenIn = c.batch
	return len(w.events) > 0 && head.fence == w.epoch && head.highest+1 == w.events[0].Seq
}

// appended notes that an append which is covered was stored.
func (c *claims) appended(w *write) {
	c.put(w.id, claim{fence: w.epoch, highest: w.events[len(w.events)-1].Seq})
}

// forget drops the claims of some heads.
func (c *claims) forget(ids []string) {
	for _, id := range ids {
		if head := c.get(id); head != nil {
			head.forgotten = true
		}
	}
}

// forgetAll drops all claims.
func (c *claims) forgetAll() { c.recent, c.older = generation{}, generation{} }

// learn takes the heads of a transaction that has committed.
func (c *claims) learn(tx *transaction) {
	for id, h := range tx.heads {
		if h.writer == tx.writer && !h.locked {
			c.put(id, claim{fence: h.Fence, highest: h.Highest})
		}
	}
}

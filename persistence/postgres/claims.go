package postgres

import "github.com/troupe-go/troupe/actor"

// claimsMax is how many heads each generation of a writer's claims has. An id that the writer has forgotten
// costs its next append a transaction with two round trips.
const claimsMax = 1 << 15

// claims has the heads whose writer this one is: it may append to them without reading them. They are
// valid while the writer has its row in the database. Two generations take half the memory of an LRU list.
type claims struct {
	recent, older map[string]claim
	most          int // in a generation; 0: claimsMax
}

// claim is what a head has since the writer last wrote to it.
type claim struct {
	fence   actor.Epoch
	highest uint64
}

func newClaims() claims { return claims{recent: map[string]claim{}} }

func (c *claims) get(id string) (claim, bool) {
	head, ok := c.recent[id]
	if !ok {
		head, ok = c.older[id]
	}
	return head, ok
}

func (c *claims) put(id string, head claim) {
	delete(c.older, id)
	c.recent[id] = head
	if len(c.recent) >= max(c.most, claimsMax) {
		c.recent, c.older = map[string]claim{}, c.recent
	}
}

// covers reports whether the events of an append come next after those of its head, by the rules of
// the journal.
func (c *claims) covers(w *write) bool {
	if len(w.events) == 0 {
		return false
	}
	head, ok := c.get(w.id)
	return ok && head.fence == w.epoch && head.highest+1 == w.events[0].Seq
}

// appended notes that an append which is covered was stored.
func (c *claims) appended(w *write) {
	c.put(w.id, claim{w.epoch, w.events[len(w.events)-1].Seq})
}

// forget drops the claims of some heads.
func (c *claims) forget(ids []string) {
	for _, id := range ids {
		delete(c.recent, id)
		delete(c.older, id)
	}
}

// learn takes the heads of a transaction that has committed.
func (c *claims) learn(tx *transaction) {
	for id, h := range tx.heads {
		if h.writer == tx.writer && !h.locked {
			c.put(id, claim{h.Fence, h.Highest})
		}
	}
}

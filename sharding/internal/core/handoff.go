package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// handOff tracks the move of some shards away from one owner. First, every region starts to buffer
// the messages for the shards, and confirms this by sending the owner a marker ([LastSent]) after
// its last message. Then the owner stops the shards, and each is granted to a new host as soon as
// it has stopped.
type handOff struct {
	id     uint64
	owner  *peer
	shards []uint32
	reason Reason
	left   int // number of shards that have not stopped yet
	// must is set if the owner is leaving. The hand-off then proceeds even if some regions don't
	// confirm that they are buffering.
	must bool
	// stopping is set once the wait for the regions' confirmations is over and the owner has been
	// told to stop the shards.
	stopping bool
	// slow is set once the hand-off has lasted for slowAfter. It then no longer counts towards the
	// limit on concurrent moves.
	slow bool

	// holding is the set of regions that have yet to confirm that they are buffering their messages
	// for the moving shards.
	holding map[*peer]bool
	begun   time.Time
	// movedAt is when the owner last reported data arriving from a region that hasn't confirmed the
	// hand-off yet. It is zero if that never happened.
	movedAt  time.Time
	resendAt time.Time
}

// slowAfter is how long a hand-off counts towards the limit on simultaneous moves.
const slowAfter = time.Second

// stillArriving is a reserved value of Held.HandOff. It marks the message as a report that data
// from a region is still arriving, instead of a confirmation. Real hand-off ids start at 1.
const stillArriving = 0

// begin starts a hand-off of shards, which must all belong to owner. As the first step, it asks
// every registered region to buffer its messages for those shards.
func (c *Coordinator) begin(now time.Time, owner *peer, shards []uint32, why Reason) {
	// Send the queued homes first. If they arrived after BeginHandOff, the regions would stop
	// buffering again.
	c.flush()
	c.handOffID++
	h := &handOff{id: c.handOffID, owner: owner, shards: shards, left: len(shards), reason: why, must: why == HostLeft, begun: now, holding: map[*peer]bool{}}
	for _, id := range shards {
		c.shards[id].handOff = h
	}
	for _, p := range c.order {
		if p.registered {
			h.holding[p] = true
		}
	}
	owner.moving += h.left
	c.handOffs = append(c.handOffs, h)
	c.push(now, h)
}

// resume creates a hand-off for the shards that region p is already stopping at the request of the
// previous coordinator. It skips the buffering stage, because no region sends to those shards any
// more.
func (c *Coordinator) resume(now time.Time, p *peer) {
	var shards []uint32
	for _, id := range p.shards {
		if s := &c.shards[id]; s.stopping && s.handOff == nil {
			shards = append(shards, id)
		}
	}
	if len(shards) == 0 {
		return
	}
	c.handOffID++
	h := &handOff{id: c.handOffID, owner: p, shards: shards, left: len(shards), must: c.leaves(p), stopping: true, begun: now}
	for _, id := range shards {
		c.shards[id].handOff, c.shards[id].stopping = h, false
	}
	p.moving += h.left
	c.handOffs = append(c.handOffs, h)
	c.push(now, h)
}

// current returns the shards of the hand-off that have not stopped yet.
func (c *Coordinator) current(h *handOff) []uint32 {
	if h.left == len(h.shards) {
		return h.shards
	}
	var shards []uint32
	for _, id := range h.shards {
		if c.shards[id].handOff == h {
			shards = append(shards, id)
		}
	}
	return shards
}

// push sends, or repeats, the messages whose answers the hand-off is waiting for.
func (c *Coordinator) push(now time.Time, h *handOff) {
	h.resendAt = now.Add(c.Retry)
	shards := c.current(h)
	if h.stopping {
		// Entities may linger only if there is a next host to take them over.
		byEntity := len(c.candidates()) > 0
		for _, id := range shards {
			g := Grant{Shard: id, Epoch: c.shards[id].epoch}
			c.do(Send{To: h.owner.node, Msg: HandOff{Header: c.header(), Grant: g, Must: h.must, ByEntity: byEntity}})
		}
		return
	}
	for _, p := range c.order {
		if h.holding[p] {
			c.do(Send{To: p.node, Msg: BeginHandOff{Header: c.header(), ID: h.id, Owner: h.owner.node, Shards: shards}})
		}
	}
}

// held handles the report m from the owner p, which confirms that a region is buffering its
// messages for a hand-off. After the last confirmation, it tells the owner to stop the shards.
func (c *Coordinator) held(now time.Time, p *peer, m Held) {
	if m.HandOff == stillArriving {
		c.arriving(now, p, c.peers[m.Region])
		return
	}
	i, ok := slices.BinarySearchFunc(c.handOffs, m.HandOff, func(h *handOff, id uint64) int {
		switch {
		case h.id < id:
			return -1
		case h.id > id:
			return 1
		}
		return 0
	})
	if !ok || c.handOffs[i].owner != p || c.handOffs[i].stopping {
		return
	}
	h := c.handOffs[i]
	delete(h.holding, c.peers[m.Region])
	if len(h.holding) == 0 {
		h.stopping = true
		c.push(now, h)
	}
}

// arriving is called when owner, a leaving region, is still receiving data from the region named by
// from. It extends the deadlines of owner's hand-offs that are waiting for that region. A hand-off
// needs each region's [LastSent] message, which marks the end of its messages to owner and may be
// queued behind the data.
//
// arriving also resends BeginHandOff to all regions, to show that the hand-off is making progress.
// That keeps owner's shutdown, and senders that are blocked on other nodes, from timing out.
func (c *Coordinator) arriving(now time.Time, owner, from *peer) {
	for _, h := range c.handOffs {
		if h.owner != owner || !h.must || h.stopping || !h.holding[from] || now.Sub(h.movedAt) < arrivingEvery/2 {
			continue
		}
		h.movedAt, h.resendAt = now, now.Add(c.Retry)
		for _, p := range c.order {
			if p.registered {
				c.do(Send{To: p.node, Msg: BeginHandOff{Header: c.header(), ID: h.id, Owner: h.owner.node, Shards: c.current(h)}})
			}
		}
	}
}

// kept cancels the hand-off of the shard in g, which its owner p couldn't stop. The shard stays,
// and rebalancing skips it for some time. The hand-off of a leaving region isn't cancelled.
func (c *Coordinator) kept(now time.Time, p *peer, g Grant) {
	if g.Shard >= c.Shards {
		return
	}
	s := &c.shards[g.Shard]
	if s.owner != p || s.epoch != g.Epoch || s.handOff != nil && s.handOff.must {
		return
	}
	if s.handOff != nil || s.stopping {
		c.stuck[g.Shard] = c.stuck[g.Shard].again(now)
		c.warn(p.node, int(g.Shard), "the shard stays where it is, since an entity in it doesn't stop")
		s.stopping = false
		c.endHandOff(g.Shard)
	}
	if c.active && s.stays() {
		c.tell(p, g.Shard) // the owner buffers until its home is confirmed
		c.publishHome(g.Shard)
		c.announce() // don't wait for the next tick: all regions are buffering
	}
}

// stuck holds the backoff for moving a shard that couldn't be stopped. The backoff is needed
// because every attempt interrupts the shard's other entities.
type stuck struct {
	until time.Time
	times int
}

func (s stuck) again(now time.Time) stuck {
	pause := actor.Backoff{Min: time.Minute, Max: time.Hour}.Delay(s.times, nil)
	return stuck{until: now.Add(pause), times: s.times + 1}
}

// endHandOff removes shard id from its hand-off, if it is in one, and deletes the hand-off when no
// shard remains.
func (c *Coordinator) endHandOff(id uint32) {
	s := &c.shards[id]
	h := s.handOff
	if h == nil {
		return
	}
	s.handOff = nil
	h.left--
	if !h.slow {
		h.owner.moving--
	}
	if h.left == 0 {
		c.handOffs = slices.DeleteFunc(c.handOffs, func(o *handOff) bool { return o == h })
	}
}

// advance handles the timeouts of all hand-offs, by either continuing or cancelling them, and
// resends unanswered messages.
func (c *Coordinator) advance(now time.Time) {
	for _, h := range slices.Clone(c.handOffs) {
		if !h.slow && now.Sub(h.begun) >= slowAfter {
			h.slow = true
			h.owner.moving -= h.left
		}
		if !h.owner.registered {
			continue // the owner is gone, and reallocate will end the hand-off
		}
		if !h.must && c.leaves(h.owner) {
			h.must, h.reason = true, HostLeft
			h.resendAt = now
		}
		if !h.stopping {
			// A leaving owner has little time, so it doesn't wait for unreachable
			// regions.
			for p := range h.holding { //det:ok what is deleted doesn't depend on the order
				if !p.registered || h.must && c.unreachable[p.node] {
					delete(h.holding, p)
				}
			}
			late := now.Sub(h.begun) >= c.HoldMax && now.Sub(h.movedAt) >= max(c.HoldMax, 2*arrivingEvery)
			switch {
			case len(h.holding) == 0 || late && h.must:
				h.stopping = true
				c.push(now, h)
				continue
			case late || !h.must && c.missesRegion(h):
				// A region hasn't confirmed, so cancel the hand-off. A later rebalance tries again.
				for _, id := range c.current(h) {
					c.endHandOff(id)
					c.publishHome(id)
				}
				continue
			}
		}
		if !now.Before(h.resendAt) {
			c.push(now, h)
		}
	}
}

// missesRegion reports whether the owner of h, or a region whose confirmation h is waiting for, is
// unreachable.
func (c *Coordinator) missesRegion(h *handOff) bool {
	for n := range c.unreachable { //det:ok any one decides
		if p := c.peers[n]; p == h.owner || h.holding[p] {
			return true
		}
	}
	return false
}

// whyEvacuate reports in due whether region p must hand off all its shards now, and if so returns
// the reason.
func (c *Coordinator) whyEvacuate(now time.Time, p *peer) (_ Reason, due bool) {
	switch {
	case !p.registered:
		return Found, false
	case c.leaves(p):
		return HostLeft, true
	case p.draining:
		return HostDrained, len(c.candidates()) > 0 && c.reachesAll()
	}
	c.candidates()
	return HostUnfit, c.isUnfit(now, p) && c.reachesAll()
}

// evacuateSoon starts the next batch of hand-offs if region p must give up all its shards, without
// waiting for the next tick.
func (c *Coordinator) evacuateSoon(now time.Time, p *peer) {
	if c.mayMove {
		c.evacuate(now, p)
	}
}

// evacuate starts the next batch of hand-offs if region p must give up all its shards, because it
// is leaving, is draining, or has never been ready. Slow hand-offs don't delay the next batch. When
// a leaving region has no shards left, evacuate sends it [Released].
func (c *Coordinator) evacuate(now time.Time, p *peer) {
	why, due := c.whyEvacuate(now, p)
	if !due {
		p.evacuation = evacuation{}
		return
	}
	// Plan again if the reason changes: a region that starts to leave may have less time than it
	// had for draining.
	if p.evacuation.began.IsZero() || p.evacuation.reason != why {
		p.evacuation = newEvacuation(now, len(p.shards), p.entities, 2*c.HoldMax)
		p.evacuation.reason = why
	}
	must := why == HostLeft
	limit := p.evacuation.limit(now, len(p.shards), max(c.HandOffsMin, len(p.shards)/8))
	if p.moving <= limit/2 {
		var ready []uint32
		for _, id := range p.shards {
			if len(ready) >= limit-p.moving {
				break
			}
			if s := &c.shards[id]; s.handOff == nil && s.started && (must || !now.Before(c.stuck[id].until)) {
				ready = append(ready, id)
			}
		}
		if len(ready) > 0 {
			c.begin(now, p, ready, why)
		}
	}
	if !p.leaving || len(p.shards) > 0 || c.retiredNodes[p.node] || now.Before(p.releaseAt) ||
		slices.ContainsFunc(c.staleGrants, func(l staleGrant) bool { return l.node == p.node }) {
		return
	}
	p.releaseAt = now.Add(c.Retry)
	c.do(Send{To: p.node, Msg: Released{c.header()}}) // the region leaves once its buffers are empty
}

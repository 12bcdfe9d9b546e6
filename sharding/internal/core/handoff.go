package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// handOff moves some shards of one owner. First, all regions hold back messages for the
// shards, and confirm it with a marker after the last message they have sent. Then the
// owner stops the shards, and each gets a new home as soon as it has stopped.
type handOff struct {
	id       uint64
	owner    *peer
	shards   []uint32
	reason   Reason
	left     int  // number of shards that have not stopped yet
	must     bool // the owner leaves: carry on even if some regions don't hold back messages
	stopping bool // all regions hold back messages, or are no longer waited for
	slow     bool // takes long, so it no longer counts towards the limit on simultaneous moves

	holding  map[*peer]bool // regions that have not confirmed yet
	begun    time.Time
	movedAt  time.Time // when data of such a region last reached the owner; zero: never
	resendAt time.Time
}

// slowAfter is how long a hand-off counts towards the limit on simultaneous moves.
const slowAfter = time.Second

// stillArriving is a value of Held.HandOff that no hand-off has.
const stillArriving = 0

// begin starts to hand over shards of an owner.
func (c *Coordinator) begin(now time.Time, owner *peer, shards []uint32, why Reason) {
	c.flush() // send pending homes first, or they would undo the hold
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

// resume continues with shards that are already stopping for a hand-off of the previous
// coordinator. No region sends messages to them any more.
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
		byEntity := c.movesByEntity() && len(c.candidates()) > 0 // only a next host collects a remnant
		for _, id := range shards {
			g := Grant{Shard: id, Epoch: c.shards[id].epoch}
			c.do(Send{To: h.owner.node, Msg: HandOff{Head: c.head(), Grant: g, Must: h.must, ByEntity: byEntity}})
		}
		return
	}
	for _, p := range c.order {
		if h.holding[p] {
			c.do(Send{To: p.node, Msg: BeginHandOff{Head: c.head(), ID: h.id, Owner: h.owner.node, Shards: shards}})
		}
	}
}

// held records that a region holds back its messages, as reported by the owner.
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

// arriving makes the hand-offs of a leaving owner wait longer for a region whose marker is behind other data. All
// regions get BeginHandOff again: the owner then stays longer, and the senders of the others keep waiting.
func (c *Coordinator) arriving(now time.Time, owner, from *peer) {
	for _, h := range c.handOffs {
		if h.owner != owner || !h.must || h.stopping || !h.holding[from] || now.Sub(h.movedAt) < arrivingEvery/2 {
			continue
		}
		h.movedAt, h.resendAt = now, now.Add(c.Retry)
		for _, p := range c.order {
			if p.registered {
				c.do(Send{To: p.node, Msg: BeginHandOff{Head: c.head(), ID: h.id, Owner: h.owner.node, Shards: c.current(h)}})
			}
		}
	}
}

// kept ends the hand-off of a shard that its owner can't stop. The shard stays, and isn't
// moved again for balance for some time. A leaving region can't keep a shard.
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
		c.note(true, p.node, int(g.Shard), "the shard stays where it is, since an entity in it doesn't stop")
		s.stopping = false
		c.endHandOff(g.Shard)
	}
	if c.active && s.stays() {
		c.tell(p, g.Shard) // the owner waits for the answer
		c.publishHome(g.Shard)
		c.announce() // all regions hold back messages for the shard
	}
}

// stuck says how long a shard that could not be stopped is left alone. Every attempt to
// move it interrupts its other entities.
type stuck struct {
	until time.Time
	times int
}

func (s stuck) again(now time.Time) stuck {
	pause := actor.Backoff{Min: time.Minute, Max: time.Hour}.Delay(s.times, nil)
	return stuck{until: now.Add(pause), times: s.times + 1}
}

// endHandOff takes a shard out of its hand-off, if it has one.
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

// advance moves on hand-offs that have waited for too long, and repeats unanswered
// messages.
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
				// Some region doesn't answer. The shards stay for now; a later check of
				// the balance tries again.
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

// missesRegion reports whether a hand-off waits for the confirmation of a region that is unreachable.
func (c *Coordinator) missesRegion(h *handOff) bool {
	for n := range c.unreachable { //det:ok any one decides
		if p := c.peers[n]; p == h.owner || h.holding[p] {
			return true
		}
	}
	return false
}

// whyEvacuate returns why a region has to give up all its shards now.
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

// evacuateSoon continues an evacuation without waiting for the next tick.
func (c *Coordinator) evacuateSoon(now time.Time, p *peer) {
	if c.mayMove {
		c.evacuate(now, p)
	}
}

// evacuate hands over the shards of a region that leaves, drains or is unfit, some at a time. Slow
// hand-offs don't hold up the others. A leaving region without shards is released.
func (c *Coordinator) evacuate(now time.Time, p *peer) {
	why, due := c.whyEvacuate(now, p)
	if !due {
		p.evacuation = evacuation{}
		return
	}
	if p.evacuation.began.IsZero() || p.evacuation.reason != why { // a leave may have less time than the drain before it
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
		slices.ContainsFunc(c.staleClaims, func(l staleClaim) bool { return l.node == p.node }) {
		return
	}
	p.releaseAt = now.Add(c.Retry)
	c.do(Send{To: p.node, Msg: Released{c.head()}}) // the region leaves once it holds no more messages
}

package admission

import "time"

// hold keeps asks in their mailboxes while the dependency of a class has stalled. An ask that has joined the dependency's own
// queue can't be withdrawn, and delays all later asks although it has expired. A held ask that expires is refused instead.
//
// A stall is assumed only if asks that block their actors get no answer, although asks of their shape have been quick. Only
// asks like those are held. The first answer ends the stall.
//
// The held asks then leave as answers come, and new asks wait behind them. Asks that are released together would reach the
// dependency in any order, and a shared dependency would serve one node after the other.
//
// The assumption may be wrong, so no held ask depends on further arrivals or answers: see [class.review]. And an open ask that
// waits for another actor may wait for a held ask, or for a message behind one: see [Slot.NoteNestedAsk].
type hold struct {
	prompt   int       // quick answers since an answer was last missing or very slow, up to promptMin
	quick    [4]uint64 // a bit for the sizes of each of their shapes
	answered time.Time // the last answer to an ask like the oldest open ask
	probed   time.Time // when an ask was last let through, to see whether the stall is over
	ended    time.Time // when the last stall ended
	waiting  []held    // for the end of the stall
	leaving  []held    // for their turn after its end
}

type held struct {
	deadline time.Time
	release  func()
}

const (
	promptMin  = 16      // quick answers that show that a class normally answers quickly
	stalledMin = 4       // open asks that make a stall
	heldMax    = 1 << 16 // asks of a class
)

func (h *hold) learn(s shape) {
	h.prompt = min(h.prompt+1, promptMin)
	h.quick[s.sizes/64] |= 1 << (s.sizes % 64)
}

func (h *hold) distrust() { h.prompt, h.quick = 0, [4]uint64{} }

// silence returns for how long the open asks have had no answer.
func (c *class) silence(now time.Time) time.Duration {
	return min(now.Sub(c.hold.answered), c.open.age(now))
}

func (c *class) isStalled(now time.Time) bool {
	if c.hold.prompt < promptMin || c.places[InHandler]+c.places[InJournal] < stalledMin || c.silence(now) < c.quickLimit() {
		return false
	}
	t := c.open.oldest
	for range stalledMin {
		if c.hold.quick[t.shape.sizes/64]>>(t.shape.sizes%64)&1 != 0 {
			return true
		}
		t = t.newer
	}
	return false
}

// holds reports whether an ask has to wait for the end of a stall.
func (c *class) holds(now time.Time, s shape) bool {
	h := &c.hold
	if c.open.oldest == nil || s.set != c.open.oldest.shape.set {
		return false
	}
	if !c.isStalled(now) {
		return c.isPacing(now) && len(h.leaving) < heldMax
	}
	if c.isProbeDue(now) {
		h.probed = now
		return false
	}
	h.waiting = unexpired(now, h.waiting)
	return len(h.waiting) < heldMax
}

func (c *class) isProbeDue(now time.Time) bool {
	return now.Sub(c.hold.probed) >= min(c.silence(now)*2/3, c.timeout)
}

// review releases the held asks that would otherwise wait in vain.
func (c *class) review(now time.Time) {
	h := &c.hold
	h.waiting, h.leaving = unexpired(now, h.waiting), unexpired(now, h.leaving)
	switch newest := len(h.waiting) - 1; {
	case len(h.leaving) > 0 && now.Sub(h.answered) >= c.quickLimit():
		// A dependency with a queue would keep answering. This dependency has become slower, and pacing would throttle it.
		c.abandonHold()
	case newest >= 0 && c.isProbeDue(now):
		h.probed = now
		c.gate.released, h.waiting = append(c.gate.released, h.waiting[newest]), h.waiting[:newest]
	}
}

// abandonHold releases all held asks. The class holds no further ask until its answers have been quick again.
func (c *class) abandonHold() {
	h := &c.hold
	h.distrust()
	c.gate.released = append(append(c.gate.released, h.leaving...), h.waiting...)
	h.leaving, h.waiting = nil, nil
}

// isPacing reports whether the asks of a past stall leave only as answers come.
func (c *class) isPacing(now time.Time) bool {
	return len(c.hold.leaving) > 0 && c.open.n > 0 && now.Sub(c.hold.ended) < c.timeout/2
}

// await adds an ask with the verdict Hold.
func (c *class) await(now time.Time, ask held) {
	h := &c.hold
	switch {
	case c.isStalled(now):
		h.waiting = append(h.waiting, ask)
	case c.isPacing(now):
		h.leaving = append(h.leaving, ask)
	default: // an answer has come since the verdict
		c.gate.released = append(c.gate.released, ask)
	}
}

// resume records the answer to an open ask, which may end a stall, and makes room for held asks.
func (c *class) resume(now time.Time, t *ticket) {
	h := &c.hold
	c.progress = now
	if !t.slow && t.shape.set != c.open.oldest.shape.set {
		return
	}
	h.answered = now
	if len(h.waiting) > 0 {
		h.ended, h.leaving, h.waiting = now, append(h.leaving, h.waiting...), nil
	}
	c.releaseNext(now)
	if now.Sub(t.began) < c.timeout/10 { // the dependency has room for more
		c.releaseNext(now)
	}
}

// releaseNext releases the oldest ask that was held during a past stall.
func (c *class) releaseNext(now time.Time) {
	h := &c.hold
	h.leaving = unexpired(now, h.leaving)
	if len(h.leaving) > 0 {
		c.gate.released, h.leaving = append(c.gate.released, h.leaving[0]), h.leaving[1:]
	}
}

// unexpired removes the expired asks at the front. Their actors have gone on by themselves.
func unexpired(now time.Time, asks []held) []held {
	for len(asks) > 0 && !now.Before(asks[0].deadline) {
		asks = asks[1:]
	}
	if len(asks) == 0 {
		return nil
	}
	return asks
}

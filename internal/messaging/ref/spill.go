package ref

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

const (
	// maxSpill is the maximum number of alternative receivers that are tried for one message.
	maxSpill = 64
	// recheckAfter is how long a blocked sender waits before it checks again on receivers that
	// weren't keeping up. It has to poll, because a mailbox doesn't signal its progress.
	recheckAfter = 10 * time.Millisecond
)

// Choice is a set of interchangeable receivers, to which a message can be diverted when the first
// choice applies backpressure.
type Choice struct {
	// Count is the number of receivers. The search begins at the receiver with the index First.
	Count, First int
	// IsReady reports whether receiver i is keeping up: its connection works, or its mailbox is
	// short.
	IsReady func(i int) bool
	// Send tries to send the message to receiver i, and returns a retry latch under backpressure.
	Send func(i int) (retry *actor.Latch, err error)
}

// Spill sends the message to the first ready receiver that has free capacity, and reports whether
// it found one.
func (c Choice) Spill() (sent bool, err error) {
	return c.spill(func(*actor.Latch) {})
}

// SpillOrWait is like [Choice.Spill], for a sender that may block. full is the retry latch of the
// receiver that was chosen first. If no receiver accepts the message, SpillOrWait returns a latch
// that opens when any of them may have free capacity.
func (c Choice) SpillOrWait(clock actor.Clock, full *actor.Latch) (retry *actor.Latch, err error) {
	latches := []*actor.Latch{full}
	sent, err := c.spill(func(l *actor.Latch) { latches = append(latches, l) })
	if sent {
		return nil, err
	}
	anyFree := &actor.Latch{}
	open := func() { anyFree.Open() }
	for _, l := range latches {
		if l != nil {
			l.Notify(open)
		}
	}
	if slices.Contains(latches, nil) {
		clock.AfterFunc(recheckAfter, open)
	}
	return anyFree, actor.ErrBackpressure
}

// spill tries the receivers until one accepts the message. For each that doesn't, it calls skipped
// with that receiver's retry latch, or with nil if the receiver isn't ready.
func (c Choice) spill(skipped func(*actor.Latch)) (sent bool, err error) {
	stride := max(1, c.Count/maxSpill)
	for k := range min(c.Count, maxSpill) {
		i := (c.First + k*stride) % c.Count
		if !c.IsReady(i) {
			skipped(nil)
			continue
		}
		retry, err := c.Send(i)
		if retry == nil {
			return true, err
		}
		skipped(retry)
	}
	return false, nil
}

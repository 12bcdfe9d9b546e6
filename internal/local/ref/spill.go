package ref

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

const (
	// maxSpill is how many other receivers are tried for one message.
	maxSpill = 64
	// recheckAfter is when a sender looks again at receivers that weren't ready. A mailbox doesn't signal its progress.
	recheckAfter = 10 * time.Millisecond
)

// Choice is a set of receivers of which any may get a message.
type Choice struct {
	// Count is the number of receivers. The search begins at the receiver with the index First.
	Count, First int
	// IsReady reports whether a receiver keeps up; see handle.Refs.
	IsReady func(i int) bool
	// Send passes the message to a receiver, for a patient sender.
	Send func(i int) (retry *actor.Latch, err error)
}

// Spill passes the message to the first ready receiver that has room, and reports whether there was such a receiver.
func (c Choice) Spill() (sent bool, err error) {
	return c.spill(func(*actor.Latch) {})
}

// SpillOrWait is Spill for a sender that waits. full is the latch of the receiver that was chosen first. If no receiver
// takes the message, SpillOrWait returns a latch that opens when any receiver may have room.
func (c Choice) SpillOrWait(clock actor.Clock, full *actor.Latch) (retry *actor.Latch, err error) {
	latches := []*actor.Latch{full}
	sent, err := c.spill(func(l *actor.Latch) { latches = append(latches, l) })
	if sent {
		return nil, err
	}
	anyRoom := &actor.Latch{}
	open := func() { anyRoom.Open() }
	for _, l := range latches {
		if l != nil {
			l.Notify(open)
		}
	}
	if slices.Contains(latches, nil) {
		clock.AfterFunc(recheckAfter, open)
	}
	return anyRoom, actor.ErrBackpressure
}

// spill calls skipped for each receiver that doesn't get the message: with its latch, or with nil if it isn't ready.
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

package queue

import (
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// receipts tracks how many messages of a queue are settled, which means that the peer has delivered
// them or never will. The queue finds out by sending a ping after the messages and waiting for the
// pong, which works with every release. The queue's lock guards a receipts value.
type receipts struct {
	settled uint64
	// waiting holds the latches that open once all messages up to a certain position in the send
	// queue are delivered or lost, in order of that position.
	waiting []receipt
	probe   probe
}

// receipt is a latch that opens when all messages up to a certain position in a queue have been
// delivered by the peer, or are lost.
type receipt struct {
	position uint64
	latch    *actor.Latch
}

// probe is an outstanding ping whose answer will confirm the messages sent before it. The zero
// value means that there is no such ping.
type probe struct {
	ping     uint64 // ordinal of the ping on its connection, counted from 1
	position uint64 // number of messages that the ping's answer will confirm
}

// await returns a latch that opens when all messages up to the given position in the queue are
// confirmed or lost, or nil if they already are. position must not be lower than in earlier calls.
func (r *receipts) await(position uint64) *actor.Latch {
	if position <= r.settled {
		return nil
	}
	if n := len(r.waiting); n == 0 || r.waiting[n-1].position != position {
		r.waiting = append(r.waiting, receipt{position, &actor.Latch{}})
	}
	return r.waiting[len(r.waiting)-1].latch
}

// answered checks whether pongs, the total number of pongs on the current connection, covers the
// outstanding ping. If so, it returns the latches for the confirmed messages, which the caller
// opens after unlocking.
func (r *receipts) answered(pongs uint64) []*actor.Latch {
	p := r.probe
	if p.ping == 0 || pongs < p.ping {
		return nil
	}
	r.probe = probe{}
	return r.settle(p.position)
}

// settle records that all messages up to the given position in the queue are confirmed or lost. It
// returns the latches that were waiting for them, which the caller opens after unlocking.
func (r *receipts) settle(position uint64) (due []*actor.Latch) {
	r.settled = max(r.settled, position)
	for len(due) < len(r.waiting) && r.waiting[len(due)].position <= r.settled {
		due = append(due, r.waiting[len(due)].latch)
	}
	r.waiting = slices.Delete(r.waiting, 0, len(due))
	return due
}

// Receiver identifies a destination whose messages must stay in order. Path is an actor's path. Key
// selects one of several receivers that share the path, such as an entity of a region; an empty Key
// covers all of them.
type Receiver struct{ Path, Key string }

// unsettled maps each receiver with an unconfirmed message in a [Large] to the position of its
// latest message there. The queue's lock guards the map.
type unsettled struct {
	some atomic.Bool
	last map[Receiver]uint64
}

func (u *unsettled) add(to Receiver, position uint64) {
	if u.last == nil {
		u.last = map[Receiver]uint64{}
		u.some.Store(true)
	}
	// A message without a key must stay behind the messages for every key at its path.
	u.last[to], u.last[Receiver{Path: to.Path}] = position, position
}

func (u *unsettled) settle(position uint64) {
	for to, last := range u.last { //det:ok the same entries are deleted in every order
		if last <= position {
			delete(u.last, to)
		}
	}
	if len(u.last) == 0 {
		u.last = nil
		u.some.Store(false)
	}
}

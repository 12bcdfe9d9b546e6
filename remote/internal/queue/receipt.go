package queue

import (
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// receipts finds out how many messages of a queue are settled: the other node has passed them to their
// receivers, or never will. The proof is the answer to a ping behind the messages, which every release gives. The
// lock of the queue guards the value.
type receipts struct {
	settled uint64
	waiting []receipt // by position
	probe   probe
}

// receipt opens when the messages up to a position are settled.
type receipt struct {
	position uint64
	latch    *actor.Latch
}

// probe is the ping on the current stream that asks for a receipt. The zero value is none.
type probe struct {
	ping     uint64 // its number on the stream
	position uint64 // messages before it
}

// await returns the receipt for the messages up to a position, which is the highest so far; nil if they are settled.
func (r *receipts) await(position uint64) *actor.Latch {
	if position <= r.settled {
		return nil
	}
	if n := len(r.waiting); n == 0 || r.waiting[n-1].position != position {
		r.waiting = append(r.waiting, receipt{position, &actor.Latch{}})
	}
	return r.waiting[len(r.waiting)-1].latch
}

// answered takes the number of pongs on the current stream, and returns the latches to open without the lock.
func (r *receipts) answered(pongs uint64) []*actor.Latch {
	p := r.probe
	if p.ping == 0 || pongs < p.ping {
		return nil
	}
	r.probe = probe{}
	return r.settle(p.position)
}

// settle records a position, and returns the latches to open without the lock.
func (r *receipts) settle(position uint64) (due []*actor.Latch) {
	r.settled = max(r.settled, position)
	for len(due) < len(r.waiting) && r.waiting[len(due)].position <= r.settled {
		due = append(due, r.waiting[len(due)].latch)
	}
	r.waiting = slices.Delete(r.waiting, 0, len(due))
	return due
}

// Receiver is the unit within which messages keep their order: the actor at a path, or one of the receivers
// behind that path. The empty key stands for all of them.
type Receiver struct{ Path, Key string }

// unsettled has the receivers with a message in a [Large] that isn't settled, and the position of their last
// message. The lock of the queue guards the map.
type unsettled struct {
	some atomic.Bool
	last map[Receiver]uint64
}

func (u *unsettled) add(to Receiver, position uint64) {
	if u.last == nil {
		u.last = map[Receiver]uint64{}
		u.some.Store(true)
	}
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

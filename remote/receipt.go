package remote

import (
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// receipt returns a latch that opens when all messages queued on lane so far have been read or
// lost, or nil if there is nothing to wait for. If broken is set, the latch also covers messages
// that may still arrive on a broken connection.
func (p *peer) receipt(lane proto.LaneID, broken bool) *actor.Latch {
	read, demand := p.lanes[lane].Receipt(broken)
	if demand {
		p.post(func(a *assoc.Association, now time.Time) { a.Demand(now, lane) })
	}
	return read
}

// receipts returns a latch that opens when all user messages sent to the peer so far were read, or
// are lost.
func (p *peer) receipts() *actor.Latch {
	var each []*actor.Latch
	for k := range p.lanes {
		if lane := proto.LaneID(k); lane.CarriesMessages() {
			each = append(each, p.receipt(lane, false))
		}
	}
	return allOf(each)
}

// controlReceipt returns a latch that opens when the peer has read the control messages sent so
// far, or when the current control connection has closed. The latch doesn't wait for another
// connection.
func (p *peer) controlReceipt() *actor.Latch {
	settled := &actor.Latch{}
	p.post(func(*assoc.Association, time.Time) {
		o := p.streams[proto.LaneControl]
		if o == nil {
			settled.Open()
			return
		}
		settle := func() { settled.Open() }
		o.over.Notify(settle)
		allOf([]*actor.Latch{p.receipt(proto.LaneControl, false)}).Notify(settle)
	})
	return settled
}

// stopsReceipt returns a latch that opens when the peer has acknowledged all stop messages that
// were delayed by flow control, or when the peer is gone.
func (p *peer) stopsReceipt() *actor.Latch {
	arrived := &actor.Latch{}
	p.post(func(*assoc.Association, time.Time) {
		if p.stopsArrived == nil {
			p.stopsArrived = &actor.Latch{}
		}
		p.stopsArrived.Notify(func() { arrived.Open() })
	})
	return arrived
}

// allOf returns a latch that opens when all the given latches are open. It ignores nil entries.
func allOf(latches []*actor.Latch) *actor.Latch {
	all := &actor.Latch{}
	var left atomic.Int64
	left.Store(int64(len(latches)) + 1)
	done := func() {
		if left.Add(-1) == 0 {
			all.Open()
		}
	}
	for _, l := range latches {
		if l == nil {
			done()
		} else {
			l.Notify(done)
		}
	}
	done()
	return all
}

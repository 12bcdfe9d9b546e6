package host

import (
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/local/forward"
)

// Backlogs and the asks of dependents travel to other nodes outside the routes of their shards.

// AnswerFetch sends the backlog and then the states of a shard to the next host, which is the sender.
func (h *Host) AnswerFetch(ctx *actor.Context, m GetStates) {
	self, next := ctx.Self(), ctx.Sender()
	if !h.Offers(m.Shard, m.Epoch) { // the request may be a repeat, whose answer must not overtake the backlog or the states
		if answered := h.answered[m.Shard]; answered == nil || answered.IsOpen() {
			forward.AfterReceipt(h.sys, next, func() { _ = next.TellFrom(States{}, self) })
		}
		return
	}
	found := h.takeOffer(m)
	if len(found.backlog) == 0 || !m.TakesBacklog {
		h.discard(found.backlog)
		ctx.Reply(found.states)
		return
	}
	if h.answered == nil {
		h.answered = map[uint32]*actor.Latch{}
	}
	answered := &actor.Latch{}
	h.answered[m.Shard] = answered
	h.sendBacklog(next, found.backlog, func() {
		_ = next.TellFrom(found.states, self) // a drop is counted
		answered.Open()
	})
}

// sendBacklog sends messages to the shard's host, on whose node an actor runs, and calls answer when they have arrived.
func (h *Host) sendBacklog(at actor.PID, backlog []Message, answer func()) {
	inbox := h.inboxOf(at)
	for i := range backlog {
		backlog[i].mark = hopsBacklog
	}
	h.gauges.Paced.Add(1) // a leaving node waits until it has answered
	finish := func() {
		answer()
		h.gauges.Paced.Add(-1)
	}
	h.transfer(inbox, backlog).Notify(func() {
		h.soon(func() { forward.AfterReceipt(h.sys, inbox, finish) })
	})
}

// transfer sends buffered messages that belong to no route, as fast as the connection takes them. It returns a latch
// that opens when all are sent.
func (h *Host) transfer(inbox actor.PID, messages []Message) (sent *actor.Latch) {
	h.transfers = slices.DeleteFunc(h.transfers, func(q *forward.Queue[Message]) bool { return q.Len() == 0 })
	queue := forward.New(forward.Config[Message]{System: h.sys, Capacity: h.NewRoom(), Drop: h.drop, Gauges: &h.gauges})
	h.transfers = append(h.transfers, queue)
	queue.Prepend(messages...)
	queue.Open(h.towards(inbox))
	return queue.Barrier()
}

// PassDependents sends the held asks of this node's dependents to the shards that hand off on other nodes, each
// behind the earlier messages for its entity.
func (h *Host) PassDependents(handsOff func(shard uint32, home membership.Node) bool) {
	if h.Waiting() == 0 || h.IsPacing() { // an earlier transfer must not be overtaken
		return
	}
	stopping := h.stopping
	for shard := range uint32(len(h.routes)) {
		r := &h.routes[shard]
		var taken []Message
		r.mu.Lock()
		former := r.former
		if !r.open && !former.IsZero() && r.queue.Len() > 0 {
			if at := former.Location(); handsOff(shard, membership.Node{Addr: at.Addr, UID: at.UID}) {
				taken = r.takeUpTo(stopping.asks)
			}
		}
		for i, m := range taken {
			if stopping.asks(m) {
				taken[i].mark, taken[i].From = hopsDependent, h.relayAnswer(r, m.From)
			}
		}
		r.mu.Unlock()
		if len(taken) > 0 {
			h.transfer(former, taken)
		}
	}
}

package host

import (
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/forward"
)

// What a shard sends to its holders.

// Messages about holders.
type (
	// askFormerHosts repeats the requests.
	askFormerHosts struct{}
	// forwarded says that a holder has got all messages for the ids that are taken.
	forwarded struct{ from *formerHost }
	// flushed says that a holder has got all messages of a shard that hands off.
	flushed struct{}
	// formerHostOver says that the remnant of an epoch no longer exists.
	formerHostOver struct{ epoch actor.Epoch }
)

// afterForwarding tells the shard a message when the holder has got what has been forwarded so far.
func (sh *shard) afterForwarding(h *formerHost, then any) {
	tell := func() {
		if !sh.ended.Load() {
			sh.pid.Tell(then)
		}
	}
	h.queue.Barrier().Notify(func() {
		sh.table.soon(func() { forward.AfterReceipt(sh.table.sys, h.inbox, tell) })
	})
}

// askFormerHosts sends the requests to all holders, and repeats them while there are any.
func (sh *shard) askFormerHosts(ctx *actor.Context) {
	for _, h := range sh.formerHosts {
		if sh.table.region.IsDead(h.Former) {
			h.queue.Hold() // its messages wait until the coordinator declares it over
			continue
		}
		sh.mu.Lock()
		h.queue.Open(h.target) // this node may not have known a young member
		sh.mu.Unlock()
		sh.askFormerHost(ctx, h)
	}
	if len(sh.formerHosts) > 0 {
		ctx.AfterKey(askFormerHosts{}, askFormerHostsEvery, askFormerHosts{})
	}
}

func (sh *shard) askFormerHost(ctx *actor.Context, h *formerHost) {
	m := Collect{Shard: sh.number, Epoch: h.Epoch, By: sh.epoch}
	if h.fenced {
		m.Take = h.taken
	}
	ctx.TellFrom(h.Region, m, sh.table.region.Ref())
}

// flushFormerHosts makes a hand-off wait until the holders have got this node's messages. The next host forwards later
// messages on another connection.
func (sh *shard) flushFormerHosts() {
	for _, h := range sh.formerHosts {
		sh.unflushed++
		sh.afterForwarding(h, flushed{})
	}
}

// isSettledWithFormerHosts reports whether no message is on its way between this shard and a holder.
func (sh *shard) isSettledWithFormerHosts() bool {
	return sh.unflushed == 0 && !slices.ContainsFunc(sh.formerHosts, func(h *formerHost) bool { return len(h.taken) > 0 })
}

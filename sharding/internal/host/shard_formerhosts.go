package host

import (
	"github.com/troupe-go/troupe/actor"
)

// Messages about the former hosts on which entities of the shard linger.
type (
	// askFormerHosts makes the shard repeat its requests.
	askFormerHosts struct{}
	// forwarded reports that a former host has received all messages for the entities being taken.
	forwarded struct{ from *formerHost }
	// formerHostOver reports that the linger group of an epoch no longer exists.
	formerHostOver struct{ epoch actor.Epoch }
)

// afterForwarding sends a notice to the shard when a former host has received everything that
// has been forwarded to it so far.
func (sh *shard) afterForwarding(h *formerHost, notice any) {
	sh.afterArrival(h.queue.Barrier(), h.inbox, func() { sh.notify(sh.pid, notice) })
}

// askFormerHosts asks all former hosts for their lingering entities, and repeats that while there
// are any.
func (sh *shard) askFormerHosts(ctx *actor.Context) {
	for _, h := range sh.formerHosts() {
		if sh.region.IsDead(h.Former) {
			h.queue.Hold() // its messages wait until the coordinator ends the linger group
			continue
		}
		// The queue may be held because this node didn't know a new member yet, and took it for dead.
		sh.with(func(*entitySet) { h.queue.Open(h.target) })
		sh.askFormerHost(ctx, h)
	}
	if len(sh.formerHosts()) > 0 {
		ctx.AfterKey(askFormerHosts{}, askFormerHostsEvery, askFormerHosts{})
	}
}

func (sh *shard) askFormerHost(ctx *actor.Context, h *formerHost) {
	m := Collect{Shard: sh.number, Epoch: h.Epoch, By: sh.epoch, IsFetching: sh.isFetching()}
	if h.arrived {
		m.Take = h.taken
	}
	ctx.TellFrom(h.Region, m, sh.region.Ref())
}

func (sh *shard) forwarded(ctx *actor.Context, h *formerHost) {
	if len(h.taken) > 0 {
		h.arrived = true
		sh.askFormerHost(ctx, h)
	}
}

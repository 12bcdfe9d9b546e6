package host

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/local/access"
)

// failing is what all routes share to bridge the failure of a host.
type failing struct {
	peers    *failover.Peers
	commands failover.Commands
	self     membership.Node
}

// peerAt returns the host behind the target of a route.
func (f *failing) peerAt(target actor.PID) *failover.Peer {
	if target.IsZero() {
		self := f.peers.Of(f.self)
		self.SetDeduplicates(f.commands.Deduplicated)
		return self
	}
	at := target.Location()
	return f.peers.Of(membership.Node{Addr: at.Addr, UID: at.UID})
}

// bridge is what one route needs to bridge the failure of its host. The lock of the route guards all but kept.
type bridge struct {
	peer     *failover.Peer // the latest home; nil: there has been none
	epoch    actor.Epoch    // of the latest grant that the region has heard of
	replaced bool           // the shard has started anew since kept was last examined
	owedTo   actor.PID      // the inbox for which messages were held when the route stopped leading there; see Table.Settle
	room     routeRoom
	kept     failover.Keeper[Message]
}

// leadTo takes the home of a route that opens.
func (b *bridge) leadTo(peer *failover.Peer) {
	b.replaced = b.replaced || b.peer != peer
	b.peer, b.owedTo = peer, actor.PID{}
}

// routeRoom is the forward.Room of a route. From the suspicion of the host until the queue is empty again, messages take the
// allowance of that host instead of a share of BufferMax.
type routeRoom struct {
	shares
	holds     bool                // the route is open, but its messages wait
	allowance *failover.Allowance // may be nil
	held      int                 // messages that have taken the allowance
	repeats   bool                // some messages may be commands that were sent before
}

// Reserve refuses what exceeds the allowance of a suspected host, as a full connection does.
func (r *routeRoom) Reserve(m *Message, length int) (reason actor.DropReason, fits bool) {
	switch {
	case r.takeAllowance(m):
	case r.holds:
		return actor.DropBufferFull, false
	default:
		reason, fits = r.shares.Reserve(m, max(length-r.held, 0))
		if !fits {
			return reason, false
		}
	}
	r.withhold(m)
	return 0, true
}

func (r *routeRoom) takeAllowance(m *Message) bool {
	if r.allowance == nil {
		return false
	}
	portion, fits := r.allowance.Take(m.Msg, m.From, len(m.ID))
	if fits {
		r.exempt(m, &wait{portion: portion, held: true})
	}
	return fits
}

// exempt makes room for a message outside BufferMax.
func (r *routeRoom) exempt(m *Message, w *wait) {
	m.wait, m.exempt, m.sender.Held = w, true, true
	m.MayBlock, m.extra, m.bulk, m.charge, m.share = false, false, false, nil, nil
	r.buffer.exempt.Add(1)
	r.held++
}

// withhold lets an ask of this node withdraw its request when it times out.
func (r *routeRoom) withhold(m *Message) {
	if m.From.IsZero() {
		return
	}
	ticket := access.System(r.buffer.sys).Asks.Withhold(m.From)
	if ticket == nil {
		return
	}
	if m.wait == nil {
		m.wait = &wait{}
	}
	m.wait.ticket = ticket
}

func (r *routeRoom) Release(m *Message) {
	if m.wasHeld() {
		r.held = max(r.held-1, 0) // the message may have been held in an earlier stay
	}
	r.shares.Release(m)
}

func (r *routeRoom) Emptied() {
	r.shares.Emptied()
	r.held, r.repeats = 0, false
	if !r.holds {
		r.allowance = nil
	}
}

package singleton

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/forward"
	"github.com/troupe-go/troupe/internal/wire"
)

// bridge is what a proxy needs to bridge the failure of the instance's host: it holds messages while that host is suspected,
// and keeps read-only asks until they are answered. It belongs to the manager's turn.
type bridge struct {
	sys     *actor.System
	manager actor.PID
	peers   *failover.Peers
	kept    failover.Keeper[envelope]

	peer     *failover.Peer     // the latest host; may be nil
	replaced bool               // the host has changed since kept was last examined
	portions []failover.Portion // of the messages that have been held since the buffer was last empty
	full     bool               // later messages wait by the rules of BufferMax
	settles  bool               // messages go to the host although it is suspected; see proxy.settle
}

// peerOf returns the peer of the current host, or nil for the zero node.
func (b *bridge) peerOf(host membership.Node) *failover.Peer {
	switch {
	case host == membership.Node{}:
		return nil
	case b.peer == nil || b.peer.Node != host:
		b.peer, b.replaced = b.peers.Of(host), b.peer != nil
	}
	return b.peer
}

// send sends a message to the manager of another node. Its results are those of a forward.Target.
func (b *bridge) send(manager actor.PID, host *failover.Peer, e envelope) (retry *actor.Latch, err error) {
	if host.IsHeld() && !b.settles {
		return nil, forward.ErrHold
	}
	var kept *failover.Kept[envelope]
	if !e.from.IsZero() && actor.TraitsOf(e.msg).ReadOnly {
		kept = b.kept.Keep(e, failover.Read, e.from, host)
	}
	if kept == nil {
		return actor.TellOrRetry(manager, e.wrapped(asCarried), e.from, true)
	}
	return kept.Sent(actor.TellOrRetry(manager, e.wrapped(asCarried), kept.Sender(), true))
}

// hold buffers a message within the allowance of a suspected host, and reports whether it has. Held messages count as
// inherited, so that they are never evicted and make no sender wait. host may be nil.
func (b *bridge) hold(buffer *forward.Queue[envelope], host *failover.Peer, e envelope) bool {
	if buffer.Len() == 0 {
		b.release()
	}
	if !host.IsHeld() || b.full {
		return false
	}
	portion, fits := host.Take(e.msg, e.from, 0)
	if !fits {
		b.full = true
		return false
	}
	b.portions = append(b.portions, portion)
	if buffer.OwnLen() > 0 { // they have waited for the connection, and must stay ahead
		for _, earlier := range buffer.Remove(nil) {
			buffer.Inherit(earlier)
		}
	}
	buffer.InheritUncounted(e)
	return true
}

// release frees the allowance.
func (b *bridge) release() {
	for i := range b.portions {
		b.portions[i].Release()
	}
	b.portions, b.full = nil, false
}

// makeWayForBacklog lets the backlog of a former host go ahead of the held messages, which are younger.
func (b *bridge) makeWayForBacklog(buffer *forward.Queue[envelope]) {
	if len(b.portions) > 0 {
		buffer.Prepend()
		b.release()
	}
}

// requeueDue puts the requests that have to be sent again ahead of the buffered messages, unless the host is suspected.
func (b *bridge) requeueDue(buffer *forward.Queue[envelope], host *failover.Peer) {
	if host.IsHeld() {
		return
	}
	var again []envelope
	for _, due := range b.kept.TakeDue(b.replaced) {
		e := due.Message
		e.admitted, e.ticket = true, access.System(b.sys).Asks.Withhold(e.from)
		again = append(again, e)
	}
	b.replaced = false
	if len(again) > 0 {
		buffer.Prepend(again...)
	}
}

// pass reports whether a message may leave the buffer. An ask that has timed out there is dropped, because its error says that
// it was never sent.
func (b *bridge) pass(e envelope) bool {
	passes := e.ticket.Pass()
	if !passes {
		b.sys.Drop(b.manager, e.msg, e.from, actor.DropUnreachable)
	}
	return passes
}

// wrapped returns the message inside one for another node's manager, with its trace around both.
func (e envelope) wrapped(wrap func(msg any) any) any {
	msg, inherited := wire.Split(e.msg)
	return inherited.On(wrap(msg))
}

func asCarried(msg any) any { return carried{msg} }

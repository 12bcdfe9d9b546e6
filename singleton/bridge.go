package singleton

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/wire"
)

// bridge protects a proxy's messages against a failure of the instance's host. It holds messages
// back while the host is suspected, and retains read-only asks until they are answered, so that
// they can be sent again. It is used only during the manager's turn.
type bridge struct {
	sys     *actor.System
	manager actor.PID
	peers   *failover.Peers
	kept    failover.Keeper[envelope]

	peer *failover.Peer // most recent known host of the instance, or nil
	// replaced is set if the instance's host has changed since the retained asks were last checked
	// for resending.
	replaced bool
	// portions are the capacity reservations of the messages that were held back for a suspected
	// host. They are released together when the buffer is empty.
	portions []failover.Reservation
	// full is set when the capacity for holding back a suspected host's messages is used up.
	// Further messages count towards Config.BufferMax.
	full bool
	// settles is set while proxy.settle sends the buffered messages to the host even though the
	// host is suspected.
	settles bool
}

// peerOf returns the failover state of host, which must be the instance's current host, and records
// whether the host has changed. It returns nil if host is zero.
func (b *bridge) peerOf(host membership.Node) *failover.Peer {
	switch {
	case host == membership.Node{}:
		return nil
	case b.peer == nil || b.peer.Node != host:
		b.peer, b.replaced = b.peers.Of(host), b.peer != nil
	}
	return b.peer
}

// send sends e to manager, which runs on the remote node host, and retains e if it is a read-only
// ask. It returns forward.ErrHold if the host is suspected. If the connection is full, retry is a
// latch that opens when the caller should try again.
func (b *bridge) send(manager actor.PID, host *failover.Peer, e envelope) (retry *actor.Latch, err error) {
	if host.IsHeld() && !b.settles {
		return nil, forward.ErrHold
	}
	var kept *failover.Kept[envelope]
	if !e.from.IsZero() && access.Direct.TraitsOf(e.msg).ReadOnly {
		kept = b.kept.Keep(e, failover.Read, e.from, host)
	}
	if kept == nil {
		return access.Direct.TellOrRetry(manager, e.wrapped(asCarried), e.from, true)
	}
	return kept.Sent(access.Direct.TellOrRetry(manager, e.wrapped(asCarried), kept.Sender(), true))
}

// hold appends e to buffer if host is suspected and the capacity reserved for that host isn't used
// up, and reports whether it did. It puts e into the part of the queue for messages inherited from
// a previous host, because those are never evicted and block no sender. host may be nil.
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
	// Inherited messages are placed ahead of ordinary ones. Convert the messages that are already
	// buffered too, or e would overtake them.
	if buffer.OwnLen() > 0 {
		for _, earlier := range buffer.Remove(nil) {
			buffer.Inherit(earlier)
		}
	}
	buffer.InheritUncounted(e)
	return true
}

// release frees the capacity that was reserved for the messages held back for a suspected host.
func (b *bridge) release() {
	for i := range b.portions {
		b.portions[i].Release()
	}
	b.portions, b.full = nil, false
}

// makeWayForBacklog turns the messages that were held back for a suspected host into ordinary
// entries of buffer. The previous instance's unhandled messages, which are older, can then be
// inserted ahead of them.
func (b *bridge) makeWayForBacklog(buffer *forward.Queue[envelope]) {
	if len(b.portions) > 0 {
		buffer.Prepend()
		b.release()
	}
}

// requeueDue puts the retained read-only asks that must be sent again at the front of buffer. It
// does nothing while host is suspected.
func (b *bridge) requeueDue(buffer *forward.Queue[envelope], host *failover.Peer) {
	if host.IsHeld() {
		return
	}
	var again []envelope
	for _, due := range b.kept.TakeDue(b.replaced) {
		e := due.Message
		e.accepted, e.ticket = true, access.System(b.sys).Asks.Withhold(e.from)
		again = append(again, e)
	}
	b.replaced = false
	if len(again) > 0 {
		buffer.Prepend(again...)
	}
}

// pass reports whether the buffered message e may still be sent. If e is an ask that timed out in
// the buffer, pass makes it a dead letter and returns false, because the asker has been told that
// the request was never sent.
func (b *bridge) pass(e envelope) bool {
	passes := e.ticket.Pass()
	if !passes {
		b.drop(e)
	}
	return passes
}

// drop makes e, an ask that timed out in the buffer, a dead letter.
func (b *bridge) drop(e envelope) { b.sys.Drop(b.manager, e.msg, e.from, actor.DropUnreachable) }

// wrapped calls wrap to enclose the user's message in a protocol message for another node's
// manager. Any trace context is moved from the user's message to the result.
func (e envelope) wrapped(wrap func(msg any) any) any {
	msg, inherited := wire.Split(e.msg)
	return inherited.On(wrap(msg))
}

func asCarried(msg any) any { return carried{msg} }

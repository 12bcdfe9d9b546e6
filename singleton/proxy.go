package singleton

import (
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/forward"
	"github.com/troupe-go/troupe/singleton/internal/core"
)

// lookup asks a proxy where the instance is. The proxy writes the answer before it opens done.
type lookup struct {
	done  actor.Latch
	node  membership.Node
	epoch actor.Epoch
}

// maxLookups is how many lookups wait for an answer. When there are more, the oldest gets none.
const maxLookups = 100

// proxy routes messages to the instance, and buffers them while its location is unknown. It runs
// on the turn of the manager.
type proxy struct {
	name      string
	core      *core.Core
	bufferMax int
	bridge    bridge

	life    *life                    // nil unless the instance is on this node
	buffer  *forward.Queue[envelope] // inherited messages come from the former host
	lookups []*lookup
	flushes []actor.PID // the senders of flush that have no answer yet
	// hostLeaves says that a host is leaving. Senders of other zones can't wait for the hand-over, so the buffer grows instead.
	hostLeaves bool
}

// newBuffer returns the buffer of a manager's proxy. It drops the oldest message first, because that message's sender
// is the first to have given up.
func newBuffer(sys *actor.System, manager actor.PID) *forward.Queue[envelope] {
	return forward.New(forward.Config[envelope]{
		System: sys, Evict: true,
		Drop: func(e envelope, reason actor.DropReason) error {
			sys.Drop(manager, e.msg, e.from, reason)
			return &actor.DeadLetterError{Reason: reason}
		},
		Resume: func() { resume(manager, connectionFree{}) },
	})
}

// resume tells a manager that its messages have moved, unless the manager has stopped meanwhile.
func resume(manager actor.PID, msg any) {
	if _, _, runs := manager.Pending(); runs {
		manager.Tell(msg)
	}
}

// connectionFree tells the manager that the connection to the instance's node has room.
type connectionFree struct{}

// maxStartBuffer is how many messages may wait for an instance on this node that is still in
// PreStart, for a full connection, or for a hand-over, if BufferMax is lower.
const maxStartBuffer = 100_000

func (p *proxy) deliver(ctx *actor.Context, e envelope) {
	if p.buffer.Len() > 0 {
		p.enqueue(ctx, e, p.buffer.IsPaced())
		return
	}
	retry, err := p.send(ctx, e)
	if retry != nil || err == forward.ErrHold {
		p.enqueue(ctx, e, retry != nil)
	}
	if retry != nil {
		p.flush(ctx)
	}
}

// enqueue buffers a message. paced says that the message waits only for room on a connection.
func (p *proxy) enqueue(ctx *actor.Context, e envelope, paced bool) {
	if p.core.Roster.SelfEnded() {
		refuse(ctx, p.name, e, errNodeEnded)
		return
	}
	if host := p.peer(); host.IsHeld() {
		var encodable bool
		e.msg, encodable = failover.Copy(ctx.System(), e.msg)
		if !encodable { // the connection refuses the message with the cause
			_ = managerAt(ctx.System(), host.Node, p.name).TellFrom(e.wrapped(asCarried), e.from)
			return
		}
	}
	e.admitted, e.ticket = true, access.System(ctx.System()).Asks.Withhold(e.from)
	if p.bridge.hold(p.buffer, p.peer(), e) {
		p.core.Want(ctx.Now(), true)
		return
	}
	limit := p.bufferMax
	if p.life != nil || paced || p.hostLeaves && limit > 0 {
		limit = max(limit, maxStartBuffer)
	}
	p.buffer.SetMax(limit)
	if _, err := p.buffer.Push(e, false); err == nil { // a drop is counted
		p.core.Want(ctx.Now(), true)
	}
}

// requeue buffers messages that an instance on this node hasn't handled. They are older than all messages in the buffer.
func (p *proxy) requeue(ctx *actor.Context, unhandled ...envelope) {
	for i := range unhandled {
		unhandled[i].admitted = true
	}
	p.buffer.Prepend(unhandled...)
	if len(unhandled) > 0 {
		p.wantInstance(ctx)
	}
}

// inherit takes a message that the former instance hasn't handled. Once the next instance has been
// found, that message would come out of order.
func (p *proxy) inherit(ctx *actor.Context, e envelope) {
	if host, _ := p.core.Location(); host != (membership.Node{}) {
		refuse(ctx, p.name, e, errHandedOver)
		return
	}
	e.admitted = true
	p.bridge.makeWayForBacklog(p.buffer)
	p.buffer.Inherit(e)
	p.wantInstance(ctx)
}

// wantInstance looks for the instance on behalf of the buffer, or empties the buffer of a node that has ended.
func (p *proxy) wantInstance(ctx *actor.Context) {
	p.core.Want(ctx.Now(), true)
	if p.core.Roster.SelfEnded() {
		p.close(ctx)
	}
}

func (p *proxy) refuseAsks(ctx *actor.Context, err error, match func(asker actor.PID) bool) {
	for _, e := range p.buffer.Remove(func(e envelope) bool { return asker.Is(e.from) && match(e.from) }) {
		asker.Refuse(ctx.System(), ctx.Self(), e.msg, e.from, actor.DropStopped, fmt.Errorf("singleton %q: %w", p.name, err))
	}
}

// Causes of refused messages.
var (
	errNodeEnded  = errors.New("this node is no longer in the cluster")
	errHandedOver = errors.New("the instance has left this node")
)

// refuse drops a message that no instance will get from this node, and tells an asker the cause.
func refuse(ctx *actor.Context, name string, e envelope, cause error) {
	err := &actor.DeadLetterError{Reason: actor.DropStopped, Cause: fmt.Errorf("singleton %q: %w: %w", name, actor.ErrStopped, cause)}
	asker.Refuse(ctx.System(), ctx.Self(), e.msg, e.from, actor.DropStopped, err)
}

// accept takes a message that the proxy of another node has sent to the instance.
func (p *proxy) accept(ctx *actor.Context, e envelope) {
	switch {
	case p.life != nil && p.core.Accepting():
		if p.buffer.Len() > 0 { // the method value allocates
			p.flushTo(p.life.offer)
		}
		if p.buffer.Len() > 0 || !p.life.offer(e) {
			p.enqueue(ctx, e, false)
		}
	case p.core.Oldest(), p.core.Accepting(): // the next instance is about to start, or the hand-over takes the buffer along
		p.deliver(ctx, e)
	default:
		refuse(ctx, p.name, e, errHandedOver)
	}
}

// located reports whether the node of the instance is known, and has spawned it if it is this node.
func (p *proxy) located() bool {
	host, _ := p.core.Location()
	return host != (membership.Node{}) && (host != p.core.Self || p.life != nil)
}

// send sends a message towards the instance. Its results are those of a forward.Target.
func (p *proxy) send(ctx *actor.Context, e envelope) (retry *actor.Latch, err error) {
	switch host, _ := p.core.Location(); host {
	case membership.Node{}:
		return nil, forward.ErrHold
	case p.core.Self:
		return nil, holdUnless(p.life.offer(e))
	default:
		return p.bridge.send(managerAt(ctx.System(), host, p.name), p.peer(), e)
	}
}

// peer returns the host of the instance, or nil if that is unknown.
func (p *proxy) peer() *failover.Peer {
	host, _ := p.core.Location()
	return p.bridge.peerOf(host)
}

func holdUnless(taken bool) error {
	if taken {
		return nil
	}
	return forward.ErrHold
}

// flush sends the buffered messages, as far as the instance takes them.
func (p *proxy) flush(ctx *actor.Context) {
	if !p.located() {
		p.buffer.Hold()
		if p.bridge.kept.IsWaiting() {
			p.core.Want(ctx.Now(), true)
		}
		return
	}
	p.answerLookups()
	p.bridge.requeueDue(p.buffer, p.peer())
	p.buffer.Open(p.unlessWithdrawn(func(e envelope) (*actor.Latch, error) { return p.send(ctx, e) }))
	if p.buffer.Len() == 0 {
		p.bridge.release()
	}
	p.core.Want(ctx.Now(), p.buffer.Len() > 0)
}

// reviewHost updates the peers, and holds or releases the buffered messages if the update has affected the instance's host.
func (p *proxy) reviewHost(ctx *actor.Context, update func()) {
	wasHeld := p.peer().IsHeld()
	update()
	if p.peer().IsHeld() != wasHeld {
		p.flush(ctx)
	}
}

// settle sends a suspected host its held messages, ahead of the answer to its pause, if no successor may get them: this node
// stops, or knows no other host that stays.
func (p *proxy) settle(ctx *actor.Context, pausing membership.Node) {
	host := p.peer()
	if !host.IsHeld() || host.Node != pausing {
		return
	}
	stays := func(h membership.Member) bool { return h.Node != pausing && h.Status.IsUp() && !h.Status.Closing() }
	if !ctx.System().Stopping() && slices.ContainsFunc(p.core.Roster.Hosts(), stays) {
		return
	}
	p.bridge.settles = true
	p.flush(ctx)
	p.bridge.settles = false
}

// flushTo passes the buffered messages to the instance on this node, for as long as take returns true.
func (p *proxy) flushTo(take func(envelope) bool) {
	p.buffer.Open(p.unlessWithdrawn(func(e envelope) (*actor.Latch, error) { return nil, holdUnless(take(e)) }))
}

// unlessWithdrawn returns the target that passes the buffered messages to send, except the asks that have timed out.
func (p *proxy) unlessWithdrawn(send func(envelope) (*actor.Latch, error)) forward.Target[envelope] {
	return func(e envelope, _ bool) (*actor.Latch, error) {
		if !p.bridge.pass(e) {
			return nil, nil
		}
		retry, err := send(e)
		if retry != nil || err == forward.ErrHold {
			e.ticket.Return()
		}
		return retry, err
	}
}

// close ends all waits, because this node has ended.
func (p *proxy) close(ctx *actor.Context) {
	for _, e := range p.buffer.Remove(nil) {
		refuse(ctx, p.name, e, errNodeEnded)
	}
	p.answerLookups()
	p.answerFlushes(ctx.System())
}

// lookUp answers l as soon as the instance is located.
func (p *proxy) lookUp(ctx *actor.Context, l *lookup) {
	p.lookups = append(p.lookups, l)
	if len(p.lookups) > maxLookups {
		p.lookups[0].done.Open()
		p.lookups = p.lookups[1:]
	}
	if p.located() || p.core.Roster.SelfEnded() {
		p.answerLookups()
		return
	}
	p.core.Want(ctx.Now(), true)
}

func (p *proxy) answerLookups() {
	for _, l := range p.lookups {
		if p.located() {
			l.node, l.epoch = p.core.Location()
		}
		l.done.Open()
	}
	p.lookups = nil
}

// answerFlushes answers the proxies of other zones, once their earlier messages have reached the node of the instance.
func (p *proxy) answerFlushes(sys *actor.System) {
	if len(p.flushes) == 0 || p.buffer.Len() > 0 {
		return
	}
	var next actor.PID
	if host, _ := p.core.Location(); host != (membership.Node{}) {
		next = managerAt(sys, host, p.name)
	}
	for _, asker := range p.flushes {
		forward.AfterReceipt(sys, next, func() { _ = asker.TellFrom(true, actor.PID{}) }) // a drop is counted
	}
	p.flushes = nil
}

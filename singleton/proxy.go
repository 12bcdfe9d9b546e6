package singleton

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/singleton/internal/core"
)

// maxLookups limits the pending requests for the instance's location. Beyond the limit, the oldest
// request is completed without a location.
const maxLookups = 100

// proxy routes messages to the instance, and buffers them while its location is unknown. It runs
// on the turn of the manager.
type proxy struct {
	name      string
	core      *core.Core
	bufferMax int
	bridge    bridge

	life *life // the instance on this node, or nil if none runs here
	// buffer holds the messages that can't be delivered yet. The previous instance's unhandled
	// messages are inserted ahead of the others.
	buffer  *forward.Queue[envelope]
	lookups []*component.SingletonLookup
	// flushes holds the askers that are waiting for confirmation that this proxy has forwarded all
	// earlier messages.
	flushes []actor.PID
	// hostLeaves is set while any host of the singleton is leaving. The buffer's limit is raised
	// during that time, because senders in other zones can't be made to wait for the hand-over.
	hostLeaves bool
	// missed is set if an ask has timed out in the buffer, and the instance hasn't been located since.
	missed bool
}

// newBuffer returns the message buffer for the proxy of manager. When full, the buffer drops its
// oldest message, because that message's sender is the most likely to have given up.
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

// resume sends msg to manager, unless the manager has stopped. Queues use it to notify the manager
// that it can continue.
func resume(manager actor.PID, msg any) {
	if _, _, runs := manager.Pending(); runs {
		manager.Tell(msg)
	}
}

// connectionFree notifies the manager that the connection to the instance's node has free capacity
// again.
type connectionFree struct{}

// maxStartBuffer replaces a lower Config.BufferMax as the limit of the proxy's buffer in three
// cases: the local instance is starting or stopping, the connection to the host is full, or a host
// is leaving.
const maxStartBuffer = 100_000

// deliver sends e towards the instance. It buffers e if e can't be sent yet, or if it would
// overtake buffered messages.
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

// enqueue buffers e. paced indicates that e is waiting only because the connection to the host is
// full.
func (p *proxy) enqueue(ctx *actor.Context, e envelope, paced bool) {
	if p.core.Roster.SelfEnded() {
		refuse(ctx, p.name, e, errNodeEnded)
		return
	}
	if host := p.peer(); host.IsHeld() {
		// Hold a copy. A connection would have encoded the message at once, so the sender may reuse
		// its slices and maps.
		var encodable bool
		e.msg, encodable = failover.Copy(ctx.System(), e.msg)
		if !encodable { // let the connection refuse it and report the encoding error
			_ = managerAt(ctx.System(), host.Node, p.name).TellFrom(e.wrapped(asCarried), e.from)
			return
		}
	}
	e.accepted, e.ticket = true, access.System(ctx.System()).Asks.Withhold(e.from)
	if p.bridge.hold(p.buffer, p.peer(), e) {
		p.core.Want(ctx.Now(), true)
		return
	}
	p.buffer.SetMax(p.limit(paced))
	if _, err := p.buffer.Push(e, false); err == nil { // a dropped message is already counted
		p.core.Want(ctx.Now(), true)
		if p.core.Oldest() {
			p.core.KeepBacklog()
		}
	}
}

// limit returns the number of messages that the buffer may hold at the moment. paced indicates that
// they wait only because the connection to the host is full.
func (p *proxy) limit(paced bool) int {
	if p.life != nil || paced || p.hostLeaves && p.bufferMax > 0 {
		return max(p.bufferMax, maxStartBuffer)
	}
	return p.bufferMax
}

// unlimited is the free capacity of a proxy whose buffer's limit doesn't apply to new messages.
const unlimited = math.MaxInt

// freeCapacity returns how many more tells the proxy can accept before its buffer drops a message.
func (p *proxy) freeCapacity() int {
	switch {
	case p.buffer.Len() == 0 && p.located(): // messages pass straight through
	case p.peer().IsHeld() && !p.bridge.full: // the bridge holds them, and has its own limit
	case p.core.Roster.SelfEnded(): // they become dead letters, with a cause of their own
	default:
		return p.limit(p.buffer.IsPaced()) - p.buffer.TellLen()
	}
	return unlimited
}

// requeue puts the unhandled messages of a stopped local instance at the front of the buffer,
// because they are older than all buffered messages.
func (p *proxy) requeue(ctx *actor.Context, unhandled ...envelope) {
	for i := range unhandled {
		unhandled[i].accepted = true
	}
	p.buffer.Prepend(unhandled...)
	if len(unhandled) > 0 {
		p.wantInstance(ctx)
	}
}

// inherit buffers e, an unhandled message of the instance on the previous host, ahead of this
// node's own messages. If the next instance has already been located, inherit refuses e, because it
// would be delivered out of order.
func (p *proxy) inherit(ctx *actor.Context, e envelope) {
	if host, _ := p.core.Location(); host != (membership.Node{}) {
		refuse(ctx, p.name, e, errHandedOver)
		return
	}
	e.accepted = true
	p.bridge.makeWayForBacklog(p.buffer)
	p.buffer.Inherit(e)
	p.wantInstance(ctx)
}

// wantInstance has the core locate the instance, because messages are buffered. If this node is no
// longer in the cluster, the messages become dead letters instead.
func (p *proxy) wantInstance(ctx *actor.Context) {
	p.core.KeepBacklog()
	p.core.Want(ctx.Now(), true)
	if p.core.Roster.SelfEnded() {
		p.close(ctx)
	}
}

func (p *proxy) refuseAsks(ctx *actor.Context, err error, match func(asker actor.PID) bool) {
	for _, e := range p.buffer.Remove(func(e envelope) bool { return ref.IsAsker(e.from) && match(e.from) }) {
		ref.Refuse(ctx.System(), ctx.Self(), e.msg, e.from, actor.DropStopped, fmt.Errorf("singleton %q: %w", p.name, err))
	}
}

// dropWithdrawn turns the asks that have timed out in the buffer into dead letters, and returns
// their number. They will never be sent, and would keep new messages out of the buffer.
func (p *proxy) dropWithdrawn() int {
	if p.buffer.Len() == 0 {
		return 0
	}
	withdrawn := p.buffer.Remove(func(e envelope) bool { return e.ticket.IsWithdrawn() })
	for _, e := range withdrawn {
		p.bridge.drop(e)
		p.missed = !p.located()
	}
	return len(withdrawn)
}

// isNeeded reports whether messages are waiting for the instance, or have waited in vain.
func (p *proxy) isNeeded() bool { return p.buffer.Len() > 0 || p.missed }

// Causes of refused messages.
var (
	errNodeEnded   = errors.New("this node is no longer in the cluster")
	errNoSuccessor = errors.New("the instance has left this node, and the next host hasn't accepted its messages")
	errHandedOver  = errors.New("the instance has left this node")
)

// refuse makes e a dead letter, because this node can't deliver it to the singleton called name. If
// e is an ask, the ask fails with cause.
func refuse(ctx *actor.Context, name string, e envelope, cause error) {
	err := &actor.DeadLetterError{Reason: actor.DropStopped, Cause: fmt.Errorf("singleton %q: %w: %w", name, actor.ErrStopped, cause)}
	ref.Refuse(ctx.System(), ctx.Self(), e.msg, e.from, actor.DropStopped, err)
}

// accept handles a user message that the proxy of another node has sent to this node for the
// instance.
func (p *proxy) accept(ctx *actor.Context, e envelope) {
	switch {
	case p.life != nil && p.core.Accepting():
		if p.buffer.Len() > 0 { // avoids allocating the method value for every message
			p.flushTo(p.life.offer)
		}
		if p.buffer.Len() > 0 || !p.life.offer(e) {
			p.enqueue(ctx, e, false)
		}
	// The next instance is about to start here, or the hand-over will transfer the buffer to the
	// next host.
	case p.core.Oldest(), p.core.Accepting():
		p.deliver(ctx, e)
	default:
		refuse(ctx, p.name, e, errHandedOver)
	}
}

// hasLiveMessages reports whether the buffer holds anything but asks that have timed out.
func (p *proxy) hasLiveMessages(now time.Time) bool {
	return slices.ContainsFunc(p.buffer.Messages(), func(e envelope) bool {
		deadline, isAsk := actor.AskDeadline(e.from)
		return !isAsk || now.Before(deadline)
	})
}

// located reports whether the instance's node is known. If that is this node, the instance must
// also have been spawned.
func (p *proxy) located() bool {
	host, _ := p.core.Location()
	return host != (membership.Node{}) && (host != p.core.Self || p.life != nil)
}

// send sends e to the local instance or to the host's manager. It returns forward.ErrHold if e must
// stay buffered. If the connection is full, retry is a latch that opens when the caller should try
// again.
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

// peer returns the failover state of the instance's host, or nil if the host is unknown.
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

// flush sends as many buffered messages as the instance or the connection accepts. It sends nothing
// while the instance's location is unknown.
func (p *proxy) flush(ctx *actor.Context) {
	if !p.located() {
		p.buffer.Hold()
		if p.bridge.kept.IsWaiting() {
			p.core.Want(ctx.Now(), true)
		}
		return
	}
	p.missed = false
	p.answerLookups()
	p.bridge.requeueDue(p.buffer, p.peer())
	p.buffer.Open(p.unlessWithdrawn(func(e envelope) (*actor.Latch, error) { return p.send(ctx, e) }))
	if p.buffer.Len() == 0 {
		p.bridge.release()
	}
	p.core.Want(ctx.Now(), p.buffer.Len() > 0)
}

// reviewHost calls update, which may change the set of suspected peers. If that changes whether the
// instance's host is suspected, reviewHost starts or stops holding back the buffered messages.
func (p *proxy) reviewHost(ctx *actor.Context, update func()) {
	wasHeld := p.peer().IsHeld()
	update()
	if p.peer().IsHeld() != wasHeld {
		p.flush(ctx)
	}
}

// settle decides what to do with buffered messages when the singleton's host, pausing, begins a
// hand-over. It is called before this node acknowledges that host's Pause.
//
// While this node suspects that the host has failed, the proxy buffers messages, and normally
// delivers them to the next instance. It can't expect a next instance in time if this node is
// shutting down, or knows no other host that is staying in the cluster. In those two cases, settle
// sends the messages to pausing despite the suspicion.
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

// unlessWithdrawn returns a queue target that passes each buffered message to send, but drops asks
// that timed out in the buffer.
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

// close turns the buffered messages into dead letters, and answers all pending lookups and flush
// requests. It is called when this node is no longer in the cluster.
func (p *proxy) close(ctx *actor.Context) {
	for _, e := range p.buffer.Remove(nil) {
		refuse(ctx, p.name, e, errNodeEnded)
	}
	p.answerLookups()
	p.answerFlushes(ctx.System())
}

// lookUp answers l as soon as the instance is located.
func (p *proxy) lookUp(ctx *actor.Context, l *component.SingletonLookup) {
	p.lookups = append(p.lookups, l)
	if len(p.lookups) > maxLookups {
		p.lookups[0].Done.Open()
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
			l.Node, l.Epoch = p.core.Location()
		}
		l.Done.Open()
	}
	p.lookups = nil
}

// answerFlushes answers the pending flush requests from proxies in other zones, once the messages
// that preceded the requests have reached the instance's node.
func (p *proxy) answerFlushes(sys *actor.System) {
	if len(p.flushes) == 0 || p.buffer.Len() > 0 {
		return
	}
	var next actor.PID
	if host, _ := p.core.Location(); host != (membership.Node{}) {
		next = managerAt(sys, host, p.name)
	}
	for _, asker := range p.flushes {
		// Ignore the error: a dropped reply has already been reported as a dead letter.
		forward.AfterReceipt(sys, next, func() { _ = asker.TellFrom(true, actor.PID{}) })
	}
	p.flushes = nil
}

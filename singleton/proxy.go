package singleton

import (
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/singleton/internal/core"
)

// lookup asks a proxy where the instance is. The proxy writes the answer before it opens done.
type lookup struct {
	done  actor.Latch
	node  membership.Node
	epoch actor.Epoch
}

// lookupsMax is how many lookups wait for an answer. When there are more, the oldest gets none.
const lookupsMax = 100

// proxy routes messages to the instance, and buffers them while its location is unknown. It runs
// on the turn of the manager.
type proxy struct {
	name      string
	core      *core.Core
	bufferMax int

	life    *life // nil unless the instance is on this node
	buffer  []buffered
	lookups []*lookup
	flushes []actor.PID // the senders of flush that have no answer yet
	// inherited is how many messages at the head of the buffer come from the former host. They don't count towards bufferMax.
	inherited int
	// hostLeaves says that a host is leaving. Senders of other zones can't wait for the hand-over, so the buffer grows instead.
	hostLeaves bool
	// paced is not nil while the buffer waits for room on the connection to the instance's node.
	paced *actor.Latch
}

// buffered is a message that waits in the proxy.
type buffered struct {
	envelope
	charge *overload.Charge
}

// charge counts the bytes of a message that joins the buffer, and reports whether they fit. accepted says that
// the node has admitted the message before.
func (p *proxy) charge(ctx *actor.Context, e envelope, accepted bool) (b buffered, fits bool) {
	var behind *overload.Charge
	if n := len(p.buffer); n > 0 {
		behind = p.buffer[n-1].charge
	}
	account, _ := actor.Extension(ctx.System(), overload.Unlimited)
	b.envelope, b.admitted = e, true
	b.charge, fits = account.Charge(behind, e.msg, accepted)
	return b, fits
}

// connectionFree tells the manager that the latch of proxy.paced has opened.
type connectionFree struct{}

// startBufferMax is how many messages may wait for an instance on this node that is still in
// PreStart, for a full connection, or for a hand-over, if BufferMax is lower.
const startBufferMax = 100_000

func (p *proxy) deliver(ctx *actor.Context, e envelope) {
	if len(p.buffer) > 0 || !p.send(ctx, e) {
		p.enqueue(ctx, e)
	}
}

func (p *proxy) enqueue(ctx *actor.Context, e envelope) {
	limit := p.bufferMax
	if p.life != nil || p.paced != nil || p.hostLeaves && limit > 0 {
		limit = max(limit, startBufferMax)
	}
	switch {
	case p.core.Roster.SelfEnded():
		refuse(ctx, p.name, e, errNodeEnded)
		return
	case limit <= 0:
		ctx.System().Drop(ctx.Self(), e.msg, e.from, actor.DropBufferFull)
		return
	case len(p.buffer)-p.inherited >= limit:
		// Drop the oldest message: its sender is the first to have given up.
		oldest := p.buffer[p.inherited]
		oldest.charge.Release()
		if p.inherited == 0 {
			p.buffer[0], p.buffer = buffered{}, p.buffer[1:]
		} else {
			p.buffer = slices.Delete(p.buffer, p.inherited, p.inherited+1)
		}
		ctx.System().Drop(ctx.Self(), oldest.msg, oldest.from, actor.DropBufferFull)
	}
	b, fits := p.charge(ctx, e, false)
	if !fits {
		ctx.System().Drop(ctx.Self(), e.msg, e.from, actor.DropOverBudget)
		return
	}
	p.buffer = append(p.buffer, b)
	p.core.Want(ctx.Now(), true)
}

// requeue buffers messages that an instance on this node hasn't handled. They are older than all messages in the buffer.
func (p *proxy) requeue(ctx *actor.Context, unhandled ...envelope) {
	p.inherited = 0
	p.insert(ctx, 0, unhandled...)
}

// insert puts messages that were accepted before into the buffer.
func (p *proxy) insert(ctx *actor.Context, at int, unhandled ...envelope) {
	if len(unhandled) == 0 {
		return
	}
	older := make([]buffered, len(unhandled))
	for i, e := range unhandled {
		older[i], _ = p.charge(ctx, e, true)
	}
	p.buffer = slices.Insert(p.buffer, at, older...)
	p.core.Want(ctx.Now(), true)
	if p.core.Roster.SelfEnded() {
		p.close(ctx)
	}
}

// inherit takes a message that the former instance hasn't handled. Once the next instance has been
// found, that message would come out of order.
func (p *proxy) inherit(ctx *actor.Context, e envelope) {
	if host, _ := p.core.Location(); host != (membership.Node{}) {
		refuse(ctx, p.name, e, errHandedOver)
		return
	}
	p.inherited++
	p.insert(ctx, p.inherited-1, e)
}

func (p *proxy) refuseAsks(ctx *actor.Context, err error, match func(asker actor.PID) bool) {
	kept, inherited := p.buffer[:0], 0
	for i, e := range p.buffer {
		if asker.Is(e.from) && match(e.from) {
			e.charge.Release()
			asker.Refuse(ctx.System(), ctx.Self(), e.msg, e.from, actor.DropStopped, fmt.Errorf("singleton %q: %w", p.name, err))
		} else if kept = append(kept, e); i < p.inherited {
			inherited++
		}
	}
	clear(p.buffer[len(kept):])
	p.buffer, p.inherited = kept, inherited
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
		if p.takeWhile(p.life.offer); len(p.buffer) > 0 || !p.life.offer(e) {
			p.enqueue(ctx, e)
		}
	case p.core.Oldest(): // the next instance is about to start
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

// send sends a message towards the instance, and reports whether that was possible.
func (p *proxy) send(ctx *actor.Context, e envelope) bool {
	switch host, _ := p.core.Location(); host {
	case membership.Node{}:
		return false
	case p.core.Self:
		return p.life.offer(e)
	default:
		retry, _ := actor.TellOrRetry(managerAt(ctx.System(), host, p.name), e.wrapped(carry), e.from, true) // a drop is counted
		if self := ctx.Self(); retry != nil && retry != p.paced {
			retry.Notify(func() { self.Tell(connectionFree{}) })
		}
		p.paced = retry
		return retry == nil
	}
}

// wrapped returns the message inside one for another node's manager, with its trace around both.
func (e envelope) wrapped(wrap func(msg any) any) any {
	msg, trace := wire.Untrace(e.msg)
	return actor.WithTrace(wrap(msg), actor.Trace(trace))
}

func carry(msg any) any { return carried{msg} }

// flush sends the buffered messages, as far as the instance takes them.
func (p *proxy) flush(ctx *actor.Context) {
	if p.paced = nil; !p.located() {
		return
	}
	p.answerLookups()
	p.takeWhile(func(e envelope) bool { return p.send(ctx, e) })
	p.core.Want(ctx.Now(), len(p.buffer) > 0)
}

// takeWhile removes messages from the head of the buffer for as long as take returns true.
func (p *proxy) takeWhile(take func(envelope) bool) {
	n := 0
	for n < len(p.buffer) && take(p.buffer[n].envelope) {
		p.buffer[n].charge.Release()
		n++
	}
	clear(p.buffer[:n])
	if p.buffer, p.inherited = p.buffer[n:], max(0, p.inherited-n); len(p.buffer) == 0 {
		p.buffer = nil
	}
}

// close ends all waits, because this node has ended.
func (p *proxy) close(ctx *actor.Context) {
	for _, e := range p.buffer {
		e.charge.Release()
		refuse(ctx, p.name, e.envelope, errNodeEnded)
	}
	p.buffer, p.inherited = nil, 0
	p.answerLookups()
	p.answerFlushes(ctx.System())
}

// lookUp answers l as soon as the instance is located.
func (p *proxy) lookUp(ctx *actor.Context, l *lookup) {
	if p.lookups = append(p.lookups, l); len(p.lookups) > lookupsMax {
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
	if len(p.flushes) == 0 || len(p.buffer) > 0 {
		return
	}
	var next actor.PID
	if host, _ := p.core.Location(); host != (membership.Node{}) {
		next = managerAt(sys, host, p.name)
	}
	for _, asker := range p.flushes {
		actor.Receipt(next).Notify(func() {
			sys.Clock().AfterFunc(0, func() { _ = asker.TellFrom(true, actor.PID{}) }) // a drop is counted
		})
	}
	p.flushes = nil
}

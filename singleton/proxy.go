package singleton

import (
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/asker"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/singleton/internal/core"
)

// envelope is a user's message on its way to the instance.
type envelope struct {
	msg  any
	from actor.PID
}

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

	instance actor.PID // zero unless the instance runs on this node
	buffer   []envelope
	lookups  []*lookup
}

// deliver sends a message to the instance, or buffers it.
func (p *proxy) deliver(ctx *actor.Context, e envelope) {
	switch {
	case p.located() && len(p.buffer) == 0:
		p.send(ctx, e)
	case p.core.Roster.SelfEnded():
		refuse(ctx, p.name, e, errNodeEnded)
	case p.bufferMax <= 0:
		ctx.System().Drop(ctx.Self(), e.msg, e.from, actor.DropBufferFull)
	default:
		if len(p.buffer) >= p.bufferMax {
			// Drop the oldest message: its sender is the first to have given up.
			oldest := p.buffer[0]
			p.buffer[0] = envelope{}
			p.buffer = p.buffer[1:]
			ctx.System().Drop(ctx.Self(), oldest.msg, oldest.from, actor.DropBufferFull)
		}
		p.buffer = append(p.buffer, e)
		p.core.Want(ctx.Now(), true)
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
	case !p.instance.IsZero() && p.core.Accepting():
		_ = p.instance.TellFrom(e.msg, e.from) // if dropped, it is already counted
	case p.core.Oldest(): // the next instance is about to start
		p.deliver(ctx, e)
	default:
		refuse(ctx, p.name, e, errHandedOver)
	}
}

// located reports whether messages can be sent: the location of the instance is known, and if
// that is this node, the instance has started.
func (p *proxy) located() bool {
	host, _ := p.core.Location()
	return host != (membership.Node{}) && (host != p.core.Self || !p.instance.IsZero())
}

func (p *proxy) send(ctx *actor.Context, e envelope) {
	host, _ := p.core.Location()
	if host == p.core.Self {
		_ = p.instance.TellFrom(e.msg, e.from)
		return
	}
	msg, trace := wire.Untrace(e.msg)
	_ = managerAt(ctx.System(), host, p.name).TellFrom(actor.WithTrace(carried{Msg: msg}, actor.Trace(trace)), e.from)
}

// flush sends the buffered messages, if the instance is located.
func (p *proxy) flush(ctx *actor.Context) {
	if !p.located() {
		return
	}
	buffer := p.buffer
	p.buffer = nil
	for _, e := range buffer {
		p.send(ctx, e)
	}
	p.answerLookups()
	p.core.Want(ctx.Now(), false)
}

// close ends all waits, because this node has ended.
func (p *proxy) close(ctx *actor.Context) {
	for _, e := range p.buffer {
		refuse(ctx, p.name, e, errNodeEnded)
	}
	p.buffer = nil
	p.answerLookups()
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

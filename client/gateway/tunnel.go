package gateway

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/flow"
)

// tunnel stands for an actor of a client. What it gets travels to that actor. The cluster
// can't reach the client in any other way.
type tunnel struct {
	lifecycle.BaseHost[actor.PID]
	session *session
	to      []byte      // the location of the actor, in the client's own words
	topic   core.Target // what the actor hears; empty: it gets answers
	// key is the session's key for a tunnel for answers, which ends when it isn't used for a
	// while. It is empty for a subscription.
	key string

	front   *front       // nil unless refs on this node lead through a front
	holding *heldMessage // nil: none

	used uint64    // how often the session had used it when it last checked
	peer actor.PID // the other end, if the tunnel leads to the endpoint of a stream
	busy bool      // it has passed on something since then
}

var _ lifecycle.Host[actor.PID] = (*tunnel)(nil)

// tunnelIdle is the time between two checks whether a tunnel is in use.
const tunnelIdle = 30 * time.Second

// The idle checks after which a tunnel without use ends.
const (
	senderIdleChecks = 1  // a client's actor has sent a message
	refIdleChecks    = 20 // a message contained a ref to it, which somebody may keep
)

type expire struct{}

// PreStart sets the timer that ends a tunnel without use.
func (t *tunnel) PreStart(ctx *actor.Context) error {
	if t.topic == (core.Target{}) {
		ctx.Every(tunnelIdle, expire{})
	}
	return nil
}

func (t *tunnel) Receive(ctx *actor.Context) {
	t.releaseSenders()
	switch msg := ctx.Message().(type) {
	case expire:
		queued, _, _ := ctx.Self().Pending()
		used, ended := t.session.expire(t.key, t.used, t.busy || queued > 0)
		t.used, t.busy = used, false
		if ended {
			ctx.Stop(ctx.Self())
		}
	case closedByClient:
		t.endStream(ctx, msg.peer)
	case flush:
		msg.done.Open()
	default:
		t.busy = true
		t.pass(ctx, msg)
	}
}

// releaseSenders wakes the senders that wait for room in the mailbox.
func (t *tunnel) releaseSenders() {
	if t.front != nil {
		t.front.release()
	}
}

// pass sends a message to the client, once its buffer has room. Later messages wait in the mailbox.
func (t *tunnel) pass(ctx *actor.Context, msg any) {
	access.Turn(ctx).Release()
	if retry := t.session.awaitRoom(); retry != nil {
		t.holding = &heldMessage{msg, asker.Peek(ctx)}
		actor.AwaitCall(ctx, func(_ context.Context, done func(struct{}, error)) {
			retry.Notify(func() { done(struct{}{}, nil) })
		}, func(struct{}, error) {
			t.holding = nil
			t.pass(ctx, msg)
		})
		return
	}
	if f, streamed := msg.(flow.Frame); streamed {
		t.relay(ctx, f)
	} else {
		t.session.deliver(t.topic, t.to, msg, asker.Peek(ctx))
	}
}

// heldMessage is a message that waits for room in the buffer for the client.
type heldMessage struct {
	msg  any
	from actor.PID
}

// PostStop counts the message that the client won't get any more.
func (t *tunnel) PostStop(ctx *actor.Context) {
	if m := t.holding; m != nil {
		ctx.System().Drop(ctx.Self(), m.msg, m.from, actor.DropStopped)
	}
}

// flush asks a tunnel to open done when it has passed on its earlier messages.
type flush struct{ done *actor.Latch }

// afterFlush calls f when tunnels have passed on the messages that they have now.
func afterFlush(tunnels []actor.PID, f func()) {
	for i, t := range tunnels {
		var flushed actor.Latch
		if _, _, alive := t.Pending(); alive && t.TryTell(flush{&flushed}) == nil {
			flushed.Notify(func() { afterFlush(tunnels[i+1:], f) })
			return
		}
	}
	f()
}

// TakeUnhandled ends the waits of senders, and answers the flushes that are still in the mailbox.
func (t *tunnel) TakeUnhandled(end lifecycle.End[actor.PID]) {
	t.releaseSenders()
	for i, left := range end.Messages {
		if f, ok := left.Msg.(flush); ok {
			f.done.Open()
			end.Messages[i].Taken = true
		}
	}
}

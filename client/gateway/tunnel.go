package gateway

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/streams/flow"
)

// tunnel is an actor on the gateway's node that acts as the proxy for one actor of a client. It
// forwards the messages that it receives over the client's connection, because the cluster can't
// reach the client directly.
type tunnel struct {
	lifecycle.BaseHost[actor.PID]
	session *session
	to      []byte      // location of the client's actor, as encoded by the client
	topic   core.Target // subscribed topic; zero if the tunnel carries direct messages
	// key identifies this tunnel in session.tunnels, for the checks that stop an idle tunnel. It is
	// empty if the tunnel serves a subscription, because those tunnels don't expire.
	key string

	// front blocks local senders while the tunnel's mailbox is too full. It is nil for streams and
	// subscriptions.
	front   *front
	holding *heldMessage // message that is waiting for send buffer capacity, or nil

	// used is how often the client's session had used this tunnel at the last idle check. If the
	// count has changed by the next check, the tunnel isn't idle.
	used uint64
	peer actor.PID // cluster-side endpoint of the relayed stream, or zero
	busy bool      // a message was forwarded since the last idle check
}

var _ lifecycle.Host[actor.PID] = (*tunnel)(nil)

// tunnelIdle is the interval at which a tunnel, the proxy for a client's actor, checks whether it
// is still in use.
const tunnelIdle = 30 * time.Second

// Number of idle checks, tunnelIdle apart, after which the unused proxy for a client's actor is
// stopped.
const (
	// senderIdleChecks is the number of idle checks for a client's actor that has only appeared as
	// the sender of a message.
	senderIdleChecks = 1
	// refIdleChecks is the number of idle checks for a client's actor whose ref was sent inside a
	// message. It is higher, because the receiver may store the ref.
	refIdleChecks = 20
)

type expire struct{}

// PreStart starts the periodic check that stops an idle tunnel. Tunnels for subscriptions don't
// expire.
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

// releaseSenders wakes the senders that are waiting for free capacity in the tunnel's mailbox.
func (t *tunnel) releaseSenders() {
	if t.front != nil {
		t.front.release()
	}
}

// pass sends msg to the client. If the send buffer is full, it suspends the actor until there is
// free capacity, so later messages stay in the mailbox.
func (t *tunnel) pass(ctx *actor.Context, msg any) {
	access.Turn(ctx).Release()
	if retry := t.session.capacityLatch(); retry != nil {
		t.holding = &heldMessage{msg, ref.PeekSender(ctx)}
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
		t.session.deliver(t.topic, t.to, msg, ref.PeekSender(ctx))
	}
}

// heldMessage is a message that has left the tunnel's mailbox, but is waiting for free capacity in
// the client's send buffer.
type heldMessage struct {
	msg  any
	from actor.PID
}

// PostStop reports the message that was waiting for send buffer capacity, if any, as a dead letter.
func (t *tunnel) PostStop(ctx *actor.Context) {
	if m := t.holding; m != nil {
		ctx.System().Drop(ctx.Self(), m.msg, m.from, actor.DropStopped)
	}
}

// flush is a marker message. A tunnel opens done when it receives the marker, which means that it
// has forwarded all earlier messages to the client's connection.
type flush struct{ done *actor.Latch }

// afterFlush calls f once each of the tunnel actors has forwarded the messages currently in its
// mailbox. It doesn't block. Tunnels that have stopped or whose mailbox is full are skipped.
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

// TakeUnhandled runs when the tunnel stops. It wakes the blocked senders and completes the flush
// requests left in the mailbox, so that neither keeps waiting for a stopped actor.
func (t *tunnel) TakeUnhandled(end lifecycle.End[actor.PID]) {
	t.releaseSenders()
	for i, left := range end.Messages {
		if f, ok := left.Msg.(flush); ok {
			f.done.Open()
			end.Messages[i].Taken = true
		}
	}
}

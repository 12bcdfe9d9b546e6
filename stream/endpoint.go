package stream

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/base/secret"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/streams/flow"
)

// systemState holds the state that all streams of an actor system share. The first stream creates
// it.
type systemState struct {
	sys          *actor.System
	stats        *flow.Stats
	nodeWatchers *nodeWatchers

	mu      sync.Mutex
	secrets *rand.ChaCha8
}

func systemStateOf(sys *actor.System) (*systemState, error) {
	if sys == nil {
		return nil, errors.New("the system is nil")
	}
	return actor.Extension(sys, func(sys *actor.System) (*systemState, error) {
		stats, err := flow.StatsOf(sys)
		h := &systemState{sys: sys, stats: stats, secrets: secret.Numbers(sys.Config().Seed, "stream")}
		h.nodeWatchers = &nodeWatchers{sys: sys, byNode: map[actor.Location]*nodeWatcher{}}
		return h, errors.Join(err, flow.Register(sys.Registry()))
	})
}

// start spawns the endpoint e under a random name, and stores its ref in p.
func (h *systemState) start(e *endpoint, p *port) (actor.PID, error) {
	h.mu.Lock()
	name := flow.EndpointName([2]uint64{h.secrets.Uint64(), h.secrets.Uint64()})
	h.mu.Unlock()
	e.systemState = h
	pid, err := access.Spawner(h.sys).Spawn(name, func() actor.Actor { return e }, actor.Supervise{MaxRestarts: -1})
	if err != nil {
		return pid, fmt.Errorf("%w: %w", ErrInterrupted, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endpoint = pid
	return pid, nil
}

// port is the part of an inlet or outlet through which the user's goroutines synchronise with the
// stream's endpoint actor.
type port struct {
	sys *actor.System

	condVar
	endpoint actor.PID
	woken    bool // whether a wake message is pending for the endpoint
	over     bool // whether the stream has ended
}

// wake tells an endpoint actor to collect new work from its inlet or outlet.
type wake struct{}

// wakeEndpoint sends the endpoint a wake message, unless one is pending or the stream has ended.
// The caller must hold p.mu, so that the stream can't end between the check and the send. No
// mailbox limit drops the message.
func (p *port) wakeEndpoint() {
	if !p.woken && !p.over {
		p.woken = true
		p.endpoint.Tell(wake{})
	}
}

// side is the interface through which an endpoint actor drives the producer's side (outlet) or the
// consumer's side (inlet) of a stream.
type side interface {
	// connect is called when the peer endpoint becomes known, before any frame is exchanged. local
	// is true if the peer is in the same actor system.
	connect(local bool)
	// collect returns the protocol inputs that user code has caused since the last call, such as
	// produced or consumed batches.
	collect() []flow.Input
	// step passes an input to the protocol's state machine, makes the result visible to the user's
	// goroutines, and returns the actions for the endpoint.
	step(flow.Input) flow.Effects
}

// endpoint is the actor that runs the protocol for one side of a stream. It never calls user code.
type endpoint struct {
	side        side
	systemState *systemState
	peer        actor.PID     // endpoint of the stream's other side; zero until it joins
	expiry      time.Duration // how long to wait for the stream's other side to connect
	done        bool

	// dormant is set while the endpoint's periodic timer is stopped because the stream is idle.
	dormant bool
	// unwatch stops the shared heartbeat to the peer's node from covering this stream. It is set
	// when an idle remote stream stops its own timer, and is called and cleared when the next frame
	// arrives.
	unwatch func()
}

type (
	tick   struct{}
	expire struct{}
	// localFrame wraps a frame with unencoded elements for a peer in the same actor system. It is
	// never serialised, so it isn't registered.
	localFrame struct{ frame flow.Frame }
)

// PreStart connects to the endpoint at the other side of the stream. If that endpoint isn't known
// yet, PreStart sets a timer that ends the stream unless a peer connects in time.
func (e *endpoint) PreStart(ctx *actor.Context) error {
	if e.peer.IsZero() {
		ctx.After(e.expiry, expire{})
		return nil
	}
	e.bind(ctx, e.peer)
	e.step(ctx, flow.Input{Kind: flow.Join})
	return nil
}

func (e *endpoint) bind(ctx *actor.Context, peer actor.PID) {
	e.peer = peer
	e.side.connect(isLocalEndpoint(peer))
	ctx.CancelTimers()
	ctx.Every(flow.TickInterval, tick{})
	ctx.Watch(peer)
	if flow.IsEndpoint(peer.Path()) { // not via a gateway, which hides the state of the client's connection
		e.step(ctx, flow.Input{Kind: flow.Supervise})
	}
}

// isLocalEndpoint reports whether peer is an endpoint in this actor system. It is false for the
// local actor that relays frames for a client's endpoint.
func isLocalEndpoint(peer actor.PID) bool { return peer.IsLocal() && flow.IsEndpoint(peer.Path()) }

// Receive passes the pending actions of user code, and then the received message, to the protocol's
// state machine.
func (e *endpoint) Receive(ctx *actor.Context) {
	if e.done {
		return
	}
	for _, in := range e.side.collect() {
		e.step(ctx, in)
	}
	switch m := ctx.Message().(type) {
	case wake:
	case localFrame:
		e.arrive(ctx, m.frame)
	case flow.Frame:
		e.arrive(ctx, m)
	case tick:
		e.step(ctx, flow.Input{Kind: flow.Tick})
	case silence:
		if e.unwatch != nil {
			e.step(ctx, flow.Input{Kind: flow.Silence})
		}
	case expire:
		if e.peer.IsZero() {
			e.step(ctx, flow.Input{Kind: flow.Leave, Err: fmt.Errorf("%w: nobody has used it within %v", ErrExpired, e.expiry)})
		}
	case actor.Terminated:
		if m.Ref == e.peer {
			e.step(ctx, flow.Input{Kind: flow.Lose})
		}
	default:
		ctx.Unhandled()
	}
}

// arrive handles the frame f. If the endpoint has no peer yet, the sender becomes its peer. Any
// other sender is refused with ErrUsed.
func (e *endpoint) arrive(ctx *actor.Context, f flow.Frame) {
	from := ctx.Sender()
	if e.peer.IsZero() && !from.IsZero() && !e.done {
		e.bind(ctx, from)
	}
	switch {
	case from.IsZero():
	case from == e.peer:
		e.stopWatchingNode()
		e.step(ctx, flow.Input{Kind: flow.Arrive, Frame: f})
	case f.Kind == flow.Close:
		ctx.Reply(flow.Frame{Kind: flow.Closed})
	case f.Kind != flow.Closed:
		ctx.Reply(flow.Frame{Kind: flow.Close, Err: ErrUsed})
	}
}

func (e *endpoint) step(ctx *actor.Context, in flow.Input) {
	out := e.side.step(in)
	switch {
	case out.Dormant:
		e.becomeDormant(ctx)
	case e.dormant && in.Kind != flow.Tick && !out.Stop:
		e.dormant = false
		ctx.Every(flow.TickInterval, tick{})
	}
	if out.Ended {
		e.stopWatchingNode()
	}
	if out.Resent > 0 {
		e.systemState.stats.Resent.Add(uint64(out.Resent))
	}
	for _, f := range out.Send {
		if err := e.send(ctx, f, out.Resent > 0); err != nil {
			e.step(ctx, flow.Input{Kind: flow.Leave, Err: fmt.Errorf("an element can't be sent: %w", err)})
			break
		}
	}
	if out.Stop {
		e.done = true
		ctx.CancelTimers()
		// Stop after the pending wakes, so that they don't become dead letters.
		ctx.Tell(ctx.Self(), actor.PoisonPill{})
	}
}

// becomeDormant stops the ticks of an idle stream. Failures are still detected, by the watch on the
// peer and by the shared heartbeat to the peer's node.
func (e *endpoint) becomeDormant(ctx *actor.Context) {
	ctx.CancelTimers()
	e.dormant = true
	if e.unwatch == nil && !e.peer.IsLocal() {
		e.unwatch = e.systemState.nodeWatchers.join(ctx.Self(), e.peer)
	}
}

func (e *endpoint) stopWatchingNode() {
	if e.unwatch != nil {
		e.unwatch()
		e.unwatch = nil
	}
}

// send sends the frame f to the peer; again is true for a retransmission. It returns an error only
// if a retransmitted frame is too large ever to be sent. The protocol repairs all other losses.
func (e *endpoint) send(ctx *actor.Context, f flow.Frame, again bool) error {
	switch {
	case f.Values != nil:
		ctx.Tell(e.peer, localFrame{f})
	case !again:
		ctx.Tell(e.peer, f) // blocks while the connection is full, but reports no error
	default:
		err := ref.Tell(e.peer, ref.Envelope{Msg: f, From: ctx.Self()})
		if errors.Is(err, codec.ErrTooLarge) {
			return err
		}
		if letter, ok := errors.AsType[*actor.DeadLetterError](err); ok && letter.Reason == actor.DropTooLarge {
			return fmt.Errorf("%w: %w", codec.ErrTooLarge, err)
		}
	}
	return nil
}

// PostStop ends a stream that is still open when its system stops.
func (e *endpoint) PostStop(ctx *actor.Context) {
	if e.done {
		return
	}
	for _, in := range e.side.collect() {
		e.step(ctx, in)
	}
	e.step(ctx, flow.Input{Kind: flow.Leave, Err: stoppedError(ctx.System(), "its endpoint")})
}

// stoppedError returns the error for a stream that is interrupted because an actor, described by
// who, has stopped. If the whole system is stopping, the error includes the reason.
func stoppedError(sys *actor.System, who string) error {
	if sys.Stopping() {
		return fmt.Errorf("%w: %s has %w, because its node shuts down (%s)", ErrInterrupted, who, actor.ErrStopped, sys.StopReason())
	}
	return fmt.Errorf("%w: %s has %w", ErrInterrupted, who, actor.ErrStopped)
}

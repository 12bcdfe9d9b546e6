package stream

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/secret"
	"github.com/troupe-go/troupe/internal/local/flow"
	"github.com/troupe-go/troupe/internal/local/ref"
)

// host is what the streams of a system share. The first stream creates it.
type host struct {
	sys     *actor.System
	stats   *flow.Stats
	keepers *keepers

	mu      sync.Mutex
	secrets *rand.ChaCha8
}

func hostOf(sys *actor.System) (*host, error) {
	if sys == nil {
		return nil, errors.New("the system is nil")
	}
	return actor.Extension(sys, func(sys *actor.System) (*host, error) {
		stats, err := flow.StatsOf(sys)
		h := &host{sys: sys, stats: stats, secrets: secret.Numbers(sys.Config().Seed, "stream")}
		h.keepers = &keepers{sys: sys, byNode: map[actor.Location]*keeper{}}
		return h, errors.Join(err, flow.Register(sys.Registry()))
	})
}

// start spawns an endpoint, and tells the port its ref.
func (h *host) start(e *endpoint, p *port) (actor.PID, error) {
	h.mu.Lock()
	name := flow.EndpointName([2]uint64{h.secrets.Uint64(), h.secrets.Uint64()})
	h.mu.Unlock()
	e.host = h
	pid, err := h.sys.Internal().Spawn(name, func() actor.Actor { return e }, actor.Supervise{MaxRestarts: -1})
	if err != nil {
		return pid, fmt.Errorf("%w: %w", ErrInterrupted, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endpoint = pid
	return pid, nil
}

// port is the state that the program's goroutines share with an endpoint.
type port struct {
	sys *actor.System

	monitor
	endpoint actor.PID
	woken    bool // a wake is on its way
	over     bool // the stream has ended, and the endpoint needs no wake
}

// wake makes the endpoint look at its port.
type wake struct{}

// wakeEndpoint is called with the lock held, so that no wake follows the end of the stream. No limit drops a wake.
func (p *port) wakeEndpoint() {
	if !p.woken && !p.over {
		p.woken = true
		p.endpoint.Tell(wake{})
	}
}

// side is an outlet or an inlet, as its endpoint sees it.
type side interface {
	// connect says whether the peer is in this system. It is called before the first step with the peer.
	connect(local bool)
	// collect returns what the program has done since the last call.
	collect() []flow.Input
	// step passes an input to the protocol, and its result to the program.
	step(flow.Input) flow.Effects
}

// endpoint is the actor that runs one side of a stream. It runs no code of the program.
type endpoint struct {
	side   side
	host   *host
	peer   actor.PID     // zero until a peer joins
	expiry time.Duration // how long to wait for a peer
	done   bool

	resting bool   // it has no ticks
	unwatch func() // leaves the keeper of the peer's node; nil unless the endpoint has rested since the last frame
}

type (
	tick   struct{}
	expire struct{}
	// localFrame is a frame that stays in its system, and so isn't registered.
	localFrame struct{ frame flow.Frame }
)

// PreStart joins the peer, or begins to wait for one.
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
	if flow.IsEndpoint(peer.Path()) { // a gateway hides the state of its client's connection
		e.step(ctx, flow.Input{Kind: flow.Supervise})
	}
}

// isLocalEndpoint is false for the local actor that stands for a client's endpoint.
func isLocalEndpoint(peer actor.PID) bool { return peer.IsLocal() && flow.IsEndpoint(peer.Path()) }

// Receive passes messages and the program's actions to the protocol.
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

func (e *endpoint) arrive(ctx *actor.Context, f flow.Frame) {
	from := ctx.Sender()
	if e.peer.IsZero() && !from.IsZero() && !e.done {
		e.bind(ctx, from)
	}
	switch {
	case from.IsZero():
	case from == e.peer:
		e.leaveKeeper()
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
	case out.Rest:
		e.rest(ctx)
	case e.resting && in.Kind != flow.Tick && !out.Stop:
		e.resting = false
		ctx.Every(flow.TickInterval, tick{})
	}
	if out.Ended {
		e.leaveKeeper()
	}
	if out.Resent > 0 {
		e.host.stats.Resent.Add(uint64(out.Resent))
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
		ctx.Tell(ctx.Self(), actor.PoisonPill{}) // after the wakes in the mailbox, which would be dead letters
	}
}

// rest ends the ticks. The watch on the peer, and the keeper of the peer's node, detect failures meanwhile.
func (e *endpoint) rest(ctx *actor.Context) {
	ctx.CancelTimers()
	e.resting = true
	if e.unwatch == nil && !e.peer.IsLocal() {
		e.unwatch = e.host.keepers.join(ctx.Self(), e.peer)
	}
}

func (e *endpoint) leaveKeeper() {
	if e.unwatch != nil {
		e.unwatch()
		e.unwatch = nil
	}
}

// send returns an error if a frame can never be sent. The protocol repairs other losses.
func (e *endpoint) send(ctx *actor.Context, f flow.Frame, again bool) error {
	switch {
	case f.Values != nil:
		ctx.Tell(e.peer, localFrame{f})
	case !again:
		ctx.Tell(e.peer, f) // waits for a full connection, but reports no error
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

// stoppedError returns the end of a stream because of the stop of who, or of the whole system.
func stoppedError(sys *actor.System, who string) error {
	if sys.Stopping() {
		return fmt.Errorf("%w: %s has %w, because its node shuts down (%s)", ErrInterrupted, who, actor.ErrStopped, sys.StopReason())
	}
	return fmt.Errorf("%w: %s has %w", ErrInterrupted, who, actor.ErrStopped)
}

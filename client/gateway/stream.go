package gateway

import (
	"errors"
	"fmt"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/streams/flow"
)

// streams holds the gateway's state for relaying streams (package stream). A client can reach a
// stream's endpoint without an entry in Config.Allow, because the endpoint's path can't be guessed,
// and the endpoint accepts only stream frames.
type streams struct {
	register sync.Once

	mu sync.Mutex
	// nodes holds the addresses of the nodes whose stream endpoints were recently sent to clients.
	// It is nil until the first endpoint is sent.
	nodes *simplelru.LRU[string, struct{}]
}

const maxStreamNodes = 4096

// usesStreams registers the message types of streams on first use. Doing so lazily leaves the
// message schema of a node without streams unchanged.
func (g *Gateway) usesStreams() {
	g.streams.register.Do(func() {
		if err := flow.Register(g.sys.Registry()); err != nil {
			g.sys.Log().Error().Err(err).Msg("the gateway can't pass on streams")
		}
	})
}

// EndpointSent implements flow.Relay. It is called when a stream endpoint's ref is sent to a
// client, and records the address of the endpoint's node. Clients can then reach the endpoint even
// if that node runs no gateway.
func (r refs) EndpointSent(endpoint actor.PID) {
	at := endpoint.Location()
	if !flow.IsEndpoint(at.Path) {
		return
	}
	s := &r.gateway.streams
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.nodes == nil {
		s.nodes, _ = simplelru.NewLRU[string, struct{}](maxStreamNodes, nil) // fails only for a size below 1
	}
	s.nodes.Add(at.Addr, struct{}{})
}

// hostsStreams reports whether clients may send to stream endpoints on the node at addr.
func (g *Gateway) hostsStreams(addr string) bool {
	if g.isNode(addr) {
		return true
	}
	g.streams.mu.Lock()
	defer g.streams.mu.Unlock()
	return g.streams.nodes != nil && g.streams.nodes.Contains(addr)
}

func (g *Gateway) routeToEndpoint(t core.Target) route {
	g.usesStreams()
	at, _ := t.Location() // IsEndpoint has decoded it
	if !g.hostsStreams(at.Addr) {
		return route{destination: refusing{g.refusal(t)}}
	}
	pid := g.sys.RefOf(at)
	r := routeTo(actor.Narrow[flow.Frame](pid))
	r.actor = pid
	return r
}

// refusing is the destination that refuses every message with err.
type refusing struct{ err error }

func (refusing) couldBlock(any, func(actor.PID) bool) bool { return false }

func (d refusing) send(envelope) error { return notSent{d.err} }

// shareWindow caps the flow-control window in f if f is a Credit frame, so that all streams of the
// client together use at most half of Config.BufferMax. It returns other frames unchanged.
func (s *session) shareWindow(f flow.Frame) flow.Frame {
	if f.Kind == flow.Credit {
		s.mu.Lock()
		defer s.mu.Unlock()
		f.Window.Bytes = min(f.Window.Bytes, uint64(max(s.gateway.cfg.BufferMax/2/max(s.streams, 1), 1)))
	}
	return f
}

// tellFrame forwards a stream frame from the client along the route to. A lost frame isn't counted
// in the acknowledgements, because the stream protocol handles losses itself. If the gateway
// refuses the frame, it closes the stream.
func (s *session) tellFrame(f core.Frame, to route, frame flow.Frame) {
	from, err := s.tunnel(string(f.Actor), senderIdleChecks)
	if err != nil {
		err = notSent{err}
	} else {
		err = to.pass(envelope{msg: s.shareWindow(frame), from: from})
		if frame.Kind == flow.Closed {
			from.Tell(closedByClient{to.actor})
		}
	}
	if _, refused := errors.AsType[notSent](err); !refused || frame.Kind == flow.Closed {
		return
	}
	if body, err := s.encode(flow.Frame{Kind: flow.Close, Err: fmt.Errorf("the gateway refuses the stream: %w", err)}); err == nil {
		s.send(core.Frame{Kind: core.Deliver, Actor: f.Actor, Text: f.Target.Name, Body: body})
	}
}

// closedByClient notifies a stream's tunnel that the client has confirmed the closing of the
// stream. peer is the stream's endpoint in the cluster.
type closedByClient struct{ peer actor.PID }

// frameOverhead is the number of bytes reserved in a stream frame for everything except the
// elements, including a possible error.
const frameOverhead = 8 << 10

// relay forwards the stream frame f to the client's endpoint. It stops the tunnel when the stream
// has closed.
func (t *tunnel) relay(ctx *actor.Context, f flow.Frame) {
	s, from := t.session, ctx.Sender()
	if t.peer.IsZero() {
		t.peer = from // the first sender is the peer; the endpoint refuses all others
		refs{s}.EndpointSent(from)
	}
	if len(f.Body) > core.MessageMax-frameOverhead {
		cause := fmt.Errorf("%w: a batch of %d bytes; %d may travel between a client and a cluster", codec.ErrTooLarge, len(f.Body), core.MessageMax)
		f = flow.Frame{Kind: flow.Batch, Seq: f.Seq, Last: true, Err: cause}
	}
	s.deliver(t.topic, t.to, s.shareWindow(f), from)
	if f.Kind == flow.Closed {
		t.endStream(ctx, from)
	}
}

func (t *tunnel) endStream(ctx *actor.Context, with actor.PID) {
	if t.peer != with && !t.peer.IsZero() {
		return
	}
	t.session.mu.Lock()
	defer t.session.mu.Unlock()
	if l := t.session.tunnels[t.key]; l != nil && l.pid == ctx.Self() && l.stream {
		t.session.forgetTunnel(t.key)
		ctx.Stop(ctx.Self())
	}
}

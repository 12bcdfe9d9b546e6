package gateway

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/client/internal/framing"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/internal/local/contain"
	"github.com/troupe-go/troupe/internal/local/flow"
	"github.com/troupe-go/troupe/internal/local/ref"
	"github.com/troupe-go/troupe/internal/local/unregistered"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/transport"
)

const (
	helloTimeout = 5 * time.Second       // how long a new connection may take to say hello
	minPing      = 25 * time.Millisecond // the shortest and the longest time between pings
	maxPing      = 10 * time.Second      //
	maxSilent    = 20                    // times between pings after which a silent client is gone
	maxRefusals  = 10                    // refusals on one connection that are logged and reported
	maxActors    = 1000                  // actors of one client that can be answered, and as many subscriptions
)

var (
	errNoHello = errors.New("it hasn't said hello in time")
	errSilent  = errors.New("the client is silent")
	errSlow    = errors.New("the client reads too slowly")
	errMany    = limitError(fmt.Sprintf("more than %d actors of this client have sent or subscribed lately; each open stream counts as one", maxActors))
)

// limitError is an actor.ErrOverloaded that a limit for one client causes, and not the memory of the node.
type limitError string

func (e limitError) Error() string { return string(e) }

func (limitError) Unwrap() error { return actor.ErrOverloaded }

// session is the connection of one client. Frames are handled where they are read, so that
// the messages of a client keep their order, and a client that sends more than the node can
// take has to wait.
type session struct {
	// Whoever handles the frames owns these.
	metadata  wire.Metadata // of the next message
	forwarded uint64        // the client's number for its latest request that a handler has forwarded; 0: none

	gateway *Gateway
	conn    *framing.Conn
	addr    string
	scope   codec.Scope // lacks all permissions

	helloReceived bool           // used by Frame only
	refusals      int            // used by handle only
	self          actor.Location // of the client; set by the handshake
	refusedTells  uint64         // since the last acknowledgement; used by handle only
	lastRefusal   string         // used by handle only

	backlog    backlog
	stall      backpressure.After // until a client with a full buffer counts as not reading
	clientRead atomic.Uint64      // what the client's last ping has said about its progress
	overdraft  atomic.Int64       // bytes of small frames that were sent since the buffer is full
	redirected atomic.Bool        // the gateway has said goodbye
	lagLogged  atomic.Bool        // the log has said that senders wait for the client

	mu            sync.Mutex
	ended         bool
	timer         actor.Timer
	pingEvery     time.Duration      // between pings; 0: it hasn't said hello
	received      uint64             // bytes at the last ping
	silent        int                // pings since then
	asks          map[uint64]openAsk // requests without an answer
	lastAsk       uint64
	saidGoodbye   bool // the client asks nothing more
	tunnels       map[string]*replyTunnel
	streams       int // tunnels to endpoints
	subscriptions map[string]actor.PID
	watchers      map[uint64]actor.PID             // by the number of the client's watch
	askers        *simplelru.LRU[string, struct{}] // locations of asks that wait for the client, the latest ones
}

// replyTunnel is a tunnel for answers, and how often it was used.
type replyTunnel struct {
	pid     actor.PID
	ref     actor.PID // that programs get for pid
	used    uint64
	idle    int  // checks since it was last used
	maxIdle int  // the number of idle checks after which it ends
	stream  bool // it leads to the endpoint of a stream
}

func newSession(g *Gateway, addr string) *session {
	s := &session{
		gateway: g, addr: addr, scope: g.sys.Scope().WithDialect(codec.DialectCurrent),
		asks: map[uint64]openAsk{}, tunnels: map[string]*replyTunnel{}, subscriptions: map[string]actor.PID{}, watchers: map[uint64]actor.PID{},
	}
	s.askers, _ = simplelru.NewLRU[string, struct{}](maxActors, nil) // fails only for a size below 1
	s.scope.System = refs{s}
	s.scope.Denied = codec.PermissionMember | codec.PermissionStop | codec.PermissionSelect | codec.PermissionSpawn
	s.conn = framing.New(core.HelloMax, s)
	if g.account.Limit() > 0 {
		s.conn.Counted = g.counter()
	}
	s.stall = backpressure.Idle(g.sys.Clock(), maxStall, func() uint64 { return s.conn.Sent() + s.clientRead.Load() })
	return s
}

func (s *session) start(stream transport.Conn) {
	s.schedule(helloTimeout)
	s.conn.Attach(stream)
}

// schedule calls tick after a while.
func (s *session) schedule(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.ended {
		s.timer = s.gateway.sys.Clock().AfterFunc(d, s.tick)
	}
}

// tick sends a heartbeat and expects one.
func (s *session) tick() {
	s.mu.Lock()
	every := s.pingEvery
	if now := s.conn.Received(); now != s.received || !s.backlog.isEmpty() {
		s.received, s.silent = now, 0
	} else {
		s.silent++
	}
	silent := s.silent >= maxSilent && !s.saidGoodbye // a client that has said goodbye only waits for answers
	s.mu.Unlock()
	switch {
	case every == 0:
		s.conn.Close(errNoHello)
	case silent:
		s.conn.Close(errSilent)
	default:
		s.send(core.Frame{Kind: core.Ping})
		s.schedule(every)
	}
}

func (s *session) Frame(b []byte) error {
	f, err := core.Decode(b)
	if !s.helloReceived && f.Kind == core.Hello && f.Number != 0 && f.Number != core.Version { // its other fields may have another layout
		s.refuseVersion(f)
		return nil
	}
	if err != nil {
		return err
	}
	if !s.helloReceived {
		return s.handshake(f)
	}
	if f.Kind == core.Ping { // the network may buffer many seconds of data, so only the client knows that it reads
		s.clientRead.Store(min(f.Number, 2*s.conn.Sent()))
		return nil
	}
	s.handleInOrder(f, b)
	return nil
}

// handle handles a frame after the handshake. If the way to the target of a told message is full,
// it does nothing, and returns a latch that opens when it is worth trying again.
func (s *session) handle(f core.Frame) (retry *actor.Latch) {
	defer func() {
		if retry == nil && f.Kind != core.Metadata {
			s.metadata = ""
		}
	}()
	switch f.Kind {
	case core.Metadata:
		s.noteMetadata(f.Text)
	case core.Forwarded:
		s.forwarded = f.Number
	case core.Cancel:
		s.cancel(f.Number)
	case core.Tell:
		return s.tell(f)
	case core.Ask:
		if f.IsAckRequest() {
			s.acknowledge()
		} else {
			s.ask(f)
		}
	case core.Subscribe:
		if err := s.subscribe(f); err != nil {
			s.refuse(f.Target, err)
		}
	case core.Unsubscribe:
		s.unsubscribe(f)
	case core.Watch:
		s.watch(f)
	case core.Unwatch:
		s.unwatch(f.Number)
	case core.Goodbye:
		s.finish(func() { s.saidGoodbye = true })
	}
	return nil
}

func (s *session) Aborted(b []byte, cause error) {
	f, _ := core.Decode(b) // Frame has decoded it before
	s.abort(f, cause)
}

// abort reports a frame whose handling has ended its goroutine.
func (s *session) abort(f core.Frame, cause error) {
	switch f.Kind {
	case core.Tell:
		s.refuseTell(f, actor.PID{}, nil, notSent{cause})
	case core.Ask:
		s.answer(f.Number, actor.Failure{Err: cause})
	}
}

// handshake lets a client in.
func (s *session) handshake(f core.Frame) error {
	if f.Kind != core.Hello || f.Number != core.Version {
		return errors.New("it doesn't begin with a hello")
	}
	if err := s.gateway.admit(s); err != nil {
		s.send(core.Frame{Kind: core.Refused, Text: err.Error()})
		s.conn.CloseWritten()
		return nil
	}
	if len(f.Actor) > 0 {
		if _, err := s.self.Decode(f.Actor); err != nil {
			return err
		}
	}
	s.helloReceived = true
	s.conn.Limit(core.FrameMax)
	s.send(core.Frame{Kind: core.Welcome})
	s.announce()
	every := min(max(f.Within, minPing), maxPing)
	s.mu.Lock()
	s.pingEvery = every
	s.timer.Stop()
	s.mu.Unlock()
	s.schedule(every)
	s.gateway.sys.Log().Info().Str("client", s.addr).Msg("a client is connected")
	s.gateway.sys.Publish(ClientConnected{Addr: s.addr})
	return nil
}

// announce tells the client the addresses of all gateways, if they are known.
func (s *session) announce() {
	if text := s.gateway.known(); text != "" {
		s.send(core.Frame{Kind: core.Gateways, Text: text})
	}
}

// finish changes the state of the session, and ends it if the client has left and has all
// its answers and messages.
func (s *session) finish(change func()) {
	s.mu.Lock()
	change()
	done := s.saidGoodbye && len(s.asks) == 0
	s.mu.Unlock()
	if done {
		afterFlush(s.replyTunnels(), s.conn.CloseWritten)
	}
}

// read finds the way to a target and decodes the message for it.
func (s *session) read(f core.Frame) (to route, msg any, err error) {
	to = s.route(f.Target)
	if to.send == nil {
		return to, nil, s.gateway.refusal(f.Target)
	}
	msg, rest, err := s.scope.Registry.Read(s.scope, f.Body)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%w: %d bytes after the message", codec.ErrMalformed, len(rest))
	}
	return to, msg, err
}

func (s *session) tell(f core.Frame) (retry *actor.Latch) {
	to, msg, err := s.read(f)
	if frame, streamed := msg.(flow.Frame); streamed && err == nil && len(f.Actor) > 0 {
		s.tellFrame(f, to, frame)
		return nil
	}
	var from actor.PID
	if err == nil && len(f.Actor) > 0 {
		from, err = s.tunnel(string(f.Actor), senderIdleChecks)
	}
	if err != nil {
		err = notSent{err}
	} else if err = to.pass(envelope{f.Target.ID, msg, from, s.carried(f), true}); err == nil {
		return nil
	}
	if full, ok := err.(wayFull); ok {
		return full.retry
	}
	s.refuseTell(f, to.actor, msg, err)
	return nil
}

// refuseTell reports a told message that wasn't delivered.
func (s *session) refuseTell(f core.Frame, to actor.PID, msg any, err error) {
	if _, uncounted := errors.AsType[notSent](err); uncounted {
		s.gateway.sys.Drop(to, msg, actor.PID{}, actor.DropRefused)
	}
	if !s.asked(f.Target.Name) { // a late answer is no loss
		s.refusedTells++
		s.lastRefusal = fmt.Sprintf("%v: %.1000v", f.Target, err)
	}
	s.refuse(f.Target, err)
}

// acknowledge tells the client that its frames up to here are handled.
func (s *session) acknowledge() {
	s.send(core.Frame{Kind: core.Ack, Number: s.refusedTells, Text: s.lastRefusal})
	s.refusedTells, s.lastRefusal = 0, ""
}

// notSent is the error for a message that has reached no ref, so no dead letter counts it yet.
type notSent struct{ error }

func (e notSent) Unwrap() error { return e.error }

// pass sends a message. The way to a target can lead through functions of the program, such
// as one that finds the shard of an entity: if one panics, only this message fails.
func (r route) pass(m envelope) (err error) {
	defer contain.Panic(func(p *actor.PanicError) { err = notSent{p} })
	return r.send(m)
}

// refuse reports a message, a subscription or a watch that the gateway refuses.
func (s *session) refuse(t core.Target, err error) {
	s.refusals++
	if s.refusals > maxRefusals {
		return
	}
	s.gateway.sys.Log().Warn().Str("client", s.addr).Stringer("target", t).Err(err).Msg("refused a message of a client")
	s.send(core.Frame{Kind: core.Refused, Target: t, Text: err.Error()})
}

func (s *session) subscribe(f core.Frame) error {
	to := s.gateway.routes[f.Target]
	if to.subscribe == nil {
		return fmt.Errorf("%w: clients may not subscribe to it; add it to the gateway's Config.Allow", codec.ErrDenied)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	key := subscriptionKey(f)
	if !s.subscriptions[key].IsZero() || s.ended {
		return nil
	}
	if len(s.subscriptions) >= maxActors {
		return errMany
	}
	pid, err := s.spawn("", &tunnel{session: s, to: bytes.Clone(f.Actor), topic: f.Target})
	if err != nil {
		return err
	}
	s.subscriptions[key] = pid
	return to.subscribe(pid)
}

func subscriptionKey(f core.Frame) string { return f.Target.Name + "\x00" + string(f.Actor) }

func (s *session) unsubscribe(f core.Frame) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := subscriptionKey(f)
	if pid := s.subscriptions[key]; !pid.IsZero() {
		delete(s.subscriptions, key)
		s.gateway.sys.StopActor(pid) // the topic forgets it
	}
}

// tunnel returns the ref that stands for an actor of the client. It lasts until it wasn't used
// for so many idle checks.
func (s *session) tunnel(to string, maxIdle int) (actor.PID, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.tunnels[to]; l != nil {
		l.used++
		l.maxIdle = max(l.maxIdle, maxIdle)
		return l.ref, nil
	}
	if len(s.tunnels) >= maxActors || s.ended {
		return actor.PID{}, errMany
	}
	name := core.ProxyName(s.gateway.tunnels.Add(1), []byte(to))
	t := &tunnel{session: s, to: []byte(to), key: to}
	stream := core.Target{Kind: core.Ref, Name: to}.IsEndpoint()
	if !stream { // a stream has flow control of its own
		t.front = &front{session: s}
	}
	pid, err := s.spawn(name, t)
	if err != nil {
		return pid, err
	}
	l := &replyTunnel{pid: pid, ref: pid, used: 1, maxIdle: maxIdle, stream: stream}
	s.tunnels[to] = l
	if stream {
		s.streams++
		s.gateway.usesStreams()
	} else {
		t.front.tunnel = pid
		l.ref = ref.New(s.gateway.sys, pid.Path(), t.front)
	}
	return l.ref, nil
}

// forgetTunnel removes a tunnel that exists. The caller holds the lock.
func (s *session) forgetTunnel(key string) {
	if s.tunnels[key].stream {
		s.streams--
	}
	delete(s.tunnels, key)
}

func (s *session) spawn(name string, t *tunnel) (actor.PID, error) {
	return s.gateway.sys.Internal().Spawn(name, func() actor.Actor { return t }, actor.Bounded(maxTunnelMailbox))
}

// expire ends a tunnel that wasn't used for too long. It was used if busy is true, or if the
// client has sent something since seen.
func (s *session) expire(key string, seen uint64, busy bool) (used uint64, ended bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.tunnels[key]
	if l == nil {
		return 0, true
	}
	l.idle++
	if busy || l.used != seen {
		l.idle = 0
	}
	if l.idle >= l.maxIdle {
		s.forgetTunnel(key)
		return 0, true
	}
	return l.used, false
}

// deliver sends a message to an actor of the client, which hears a topic or was sent to.
func (s *session) deliver(topic core.Target, to []byte, msg any, from actor.PID) {
	f := core.Frame{Kind: core.Deliver, Target: topic, Actor: to}
	if !from.IsZero() && topic == (core.Target{}) {
		f.Text = s.sentBy(from)
	}
	var err error
	if f.Body, err = s.encode(msg); err != nil {
		if !unregistered.Report(s.gateway.sys, err) {
			s.gateway.sys.Log().Error().Str("client", s.addr).Err(err).Msg("can't send a message to a client")
		}
		asker.Refuse(s.gateway.sys, actor.PID{}, msg, from, actor.DropEncode, err)
		return
	}
	s.conn.Send(f.Append(nil)) // the tunnel has waited for room
}

func (s *session) encode(msg any) ([]byte, error) {
	b, err := s.scope.Registry.Append(s.scope, nil, msg)
	if err == nil && len(b) > core.MessageMax {
		err = fmt.Errorf("%w: %d bytes; %d may travel between a client and a cluster", codec.ErrTooLarge, len(b), core.MessageMax)
	}
	return b, err
}

func (s *session) Closed(cause error) {
	s.mu.Lock()
	s.ended = true
	if s.timer != nil {
		s.timer.Stop()
	}
	for _, l := range byKey(s.tunnels) {
		s.gateway.sys.StopActor(l.pid)
	}
	for _, pid := range byKey(s.subscriptions) {
		s.gateway.sys.StopActor(pid)
	}
	for _, pid := range byKey(s.watchers) {
		s.gateway.sys.StopActor(pid)
	}
	asks := byKey(s.asks)
	s.mu.Unlock()
	for _, a := range asks {
		a.Fail(errClosed)
	}
	if !s.gateway.remove(s) {
		s.gateway.sys.Log().Debug().Str("client", s.addr).Str("cause", wire.Printable(cause.Error())).Msg("a connection ended before it was a client's")
		return
	}
	s.gateway.sys.Log().Info().Str("client", s.addr).Str("cause", wire.Printable(cause.Error())).Msg("a client is gone")
	s.gateway.sys.Publish(ClientGone{Addr: s.addr, Err: cause})
}

// byKey returns the values of a map in the order of their keys, so that a simulation repeats.
func byKey[K cmp.Ordered, V any](m map[K]V) []V {
	values := make([]V, 0, len(m))
	for _, k := range slices.Sorted(maps.Keys(m)) {
		values = append(values, m[k])
	}
	return values
}

package remote

import (
	"sync"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/failure/callback"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/internal/tlslayer"
	"github.com/troupe-go/troupe/remote/transport"
)

const maxWarned = 1000

// node holds the settings, identity and state of the local node, which all parts of remoting share.
type node struct {
	sys       *actor.System
	cfg       Config
	limits    assoc.Limits
	self      proto.Identity
	scope     codec.Scope
	clock     actor.Clock
	transport transport.Transport
	stats     counters
	overload  overload
	departed  *forward.Departures
	buffers   sync.Pool
	batches   sync.Pool // unused batches for decoders
	secrets   atomic.Pointer[secretTable]

	// encryption holds the settings with which a shared secret encrypts. It is nil if there is no
	// secret, or if the transport encrypts.
	encryption *tlslayer.Config

	// setupTypes is the fingerprint of the types that were registered when the service's setup
	// ended. It is 0 until then, and in a program that has no setup function. See types.go.
	setupTypes atomic.Uint64

	acceptsLifelines atomic.Bool
	lastMessages     lastMessages

	alive liveCount // connections and cleanup work that Close waits for
	// closing is set when the shutdown begins, and new messages are refused. over is set later,
	// when the listener and the connections are being closed.
	closing atomic.Bool
	over    atomic.Bool

	warned     *lru.Cache[string, struct{}] // keys that warnOnce has logged
	linesMu    sync.Mutex
	lines      bucket // limits the log lines about untrusted peers
	suppressed int

	timersMu   sync.Mutex
	timers     map[uint64]func() bool // stop function of each timer that node.after has started
	lastTimer  uint64
	timersOver bool
}

// log returns the logger for remoting. The logger isn't cached, because the system's log level may
// change.
func (n *node) log() *zerolog.Logger {
	l := n.sys.Log().With().Str("part", "remote").Logger()
	return &l
}

func newNode(sys *actor.System, cfg Config) *node {
	n := &node{
		sys: sys, cfg: cfg, limits: cfg.limits(), scope: sys.Scope(), clock: sys.Clock(), transport: cfg.Transport,
		departed: forward.DeparturesOf(sys),
	}
	if n.transport == nil {
		n.transport = &transport.TCP{}
	}
	n.warned, _ = lru.New[string, struct{}](maxWarned) // it fails for sizes below 1 only
	n.secrets.Store(newSecretTable(&cfg))
	return n
}

// scopeFor returns the scope for decoding the messages from a peer of the given class.
func (n *node) scopeFor(class Class) codec.Scope {
	scope := n.scope.WithDialect(codec.DialectCurrent) // the legacy encoding only occurs in stored data
	scope.Denied = n.cfg.Access.denied(class)
	return scope
}

// admitConn must be called for each new connection. If the transport's connections lack the methods
// for checking certificates, it closes conn before any byte is transferred, and returns an error.
func (n *node) admitConn(conn transport.Conn) error {
	err := checkMethods(conn, isSecure(n.transport))
	if err != nil {
		n.warnOnce("uncheckable", func() { n.log().Error().Err(err).Msg("this node refuses all connections") })
		conn.Close()
		conn.Start(nobody{})
	}
	return err
}

// startConn starts conn with the handler h. If this node's secret may have to encrypt the connection,
// it first stores the layer that can do so in *layer, because h may be called at once.
func (n *node) startConn(conn transport.Conn, h transport.Handler, layer **tlslayer.Layer) {
	if n.encryption != nil {
		*layer = tlslayer.New(n.encryption, conn, h)
		h = *layer
	}
	conn.Start(h)
}

// warnOnce calls warn, unless it has already done so for key. It remembers only the maxWarned most
// recently used keys.
func (n *node) warnOnce(key string, warn func()) {
	if _, seen := n.warned.Get(key); seen {
		return
	}
	if seen, _ := n.warned.ContainsOrAdd(key, struct{}{}); !seen {
		warn()
	}
}

// after calls f once after d, unless remoting is closed by then.
func (n *node) after(d time.Duration, f func()) {
	n.timersMu.Lock()
	defer n.timersMu.Unlock()
	if n.timersOver {
		return
	}
	if n.timers == nil {
		n.timers = map[uint64]func() bool{}
	}
	n.lastTimer++
	id := n.lastTimer
	n.timers[id] = n.clock.AfterFunc(d, func() {
		n.timersMu.Lock()
		_, due := n.timers[id]
		delete(n.timers, id)
		n.timersMu.Unlock()
		if due {
			f()
		}
	}).Stop
}

// stopTimers cancels the calls that node.after has scheduled, and prevents new ones.
func (n *node) stopTimers() {
	n.timersMu.Lock()
	defer n.timersMu.Unlock()
	n.timersOver = true
	for _, stop := range n.timers { //det:ok all are stopped
		stop()
	}
	n.timers = nil
}

// untrustedLogRate limits how many lines a second are logged about untrusted peers.
const untrustedLogRate = 5

// logUntrusted starts a rate-limited warning about a peer that was refused or has misbehaved. Over
// the limit it returns nil, which discards the line; the next line that is logged includes the
// number of suppressed lines.
func (n *node) logUntrusted() *zerolog.Event {
	now := n.clock.Now()
	n.linesMu.Lock()
	defer n.linesMu.Unlock()
	if !n.lines.take(now, untrustedLogRate) {
		n.suppressed++
		return nil
	}
	e := n.log().Warn()
	if n.suppressed > 0 {
		e = e.Int("unsaid", n.suppressed)
		n.suppressed = 0
	}
	return e
}

// drop reports msg as a dead letter, and returns the error for its sender.
func (n *node) drop(to actor.Location, msg any, from actor.PID, reason actor.DropReason, cause error) error {
	access.Port.Drop(n.sys, to, msg, from, reason, cause)
	return &actor.DeadLetterError{Reason: reason, Cause: cause}
}

// Undecodable takes the place of the message in a dead letter if the message can't be decoded, or
// wasn't decoded because the node is low on memory.
type Undecodable struct {
	// Name is the wire name of the message's type, and Size is the length of its body in bytes. For
	// a message that was only partly received, Size is the length of that part.
	Name string
	Size int
}

// deadLetters reports encoded messages as dead letters, and decodes them for that purpose if
// possible. author is the identity of the node that encoded the envelopes, and addr is the address
// of the node that they were sent to.
func (n *node) deadLetters(scope codec.Scope, addr string, envelopes []proto.Envelope, author proto.Identity, reason actor.DropReason, cause error) {
	msgs := make([]any, len(envelopes))
	// Isolate the decoders: a runtime.Goexit in one of them must not kill the goroutine that
	// applies a peer's inputs. The outer loop resumes after such a message.
	for next := 0; next < len(envelopes) && reason != actor.DropDecode && reason != actor.DropOverloaded; next++ {
		callback.Isolate(func() {
			for ; next < len(envelopes); next++ {
				if m, err := n.sys.Registry().Decode(scope, string(envelopes[next].Name), envelopes[next].Body); err == nil {
					msgs[next] = m
				}
			}
		})
	}
	for i, e := range envelopes {
		if msgs[i] == nil {
			msgs[i] = Undecodable{Name: string(e.Name), Size: len(e.Body)}
		}
		to := actor.Location{System: n.self.System, Addr: addr, UID: e.TargetUID, Path: string(e.Path), ID: e.ID}
		access.Port.Drop(n.sys, to, msgs[i], n.sys.RefOf(e.From.Location(&author)), reason, cause)
	}
}

// deny counts, publishes and logs an operation that a node was not allowed to do. The log
// has one line for each node and operation.
func (n *node) deny(who proto.Identity, class Class, what string, path string, why error) {
	n.stats.denied.Add(1)
	n.sys.Publish(Denied{Addr: who.Addr, UID: who.UID, Class: class, What: what, Path: wire.Printable(path)})
	n.warnOnce("denied "+who.Addr+" "+what, func() {
		n.log().Warn().Str("peer", wire.Printable(who.Addr)).Stringer("class", class).Str("path", wire.Printable(path)).
			Str("error", wire.Printable(why.Error())).Msg("not allowed to " + what + "; said once for each peer")
	})
}

// liveCount counts open connections, dials in progress and cleanup work, so that Close can wait
// until none are left.
type liveCount struct {
	mu sync.Mutex
	n  int
	// none is an optional callback that runs when no connections, dials or cleanup work are left.
	none func()
}

func (l *liveCount) begin() {
	l.mu.Lock()
	l.n++
	l.mu.Unlock()
}

func (l *liveCount) end() {
	l.mu.Lock()
	l.n--
	none := l.none
	if l.n > 0 {
		none = nil
	}
	l.mu.Unlock()
	if none != nil {
		none()
	}
}

func (l *liveCount) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.n
}

// whenNone calls f once the count is 0, which may be now.
func (l *liveCount) whenNone(f func()) {
	l.mu.Lock()
	l.none = f
	now := l.n == 0
	l.mu.Unlock()
	if now {
		f()
	}
}

func (n *node) stoppingNow() proto.Refusal {
	return proto.Refusal{Code: proto.RefusedClosing, UID: n.self.UID, Text: "this node is stopping"}
}

// closeTimeout returns how long this node waits for a connection to close gracefully.
func (n *node) closeTimeout() time.Duration { return max(n.cfg.FlushTimeout, time.Second) }

// actorAt returns the ref to an actor of this node; id 0 means whichever incarnation has
// the path when a message arrives.
func (n *node) actorAt(path string, id uint64) actor.PID {
	return n.sys.RefOf(actor.Location{System: n.self.System, Addr: n.self.Addr, UID: n.self.UID, Path: path, ID: id})
}

func (n *node) isOver() bool { return n.over.Load() }

// overload holds the result of the latest memory check, for inbound connections and for the
// statistics.
type overload struct {
	refusing    atomic.Bool
	begun       atomic.Uint64 // number of times that the node has become overloaded
	needed, max atomic.Int64
}

func (n *node) currentSecrets() []Secret { return n.secrets.Load()[Member] }

// until returns the time that remains until t. It uses the clock's faster MonotonicUntil method if
// there is one.
func (n *node) until(t time.Time) time.Duration {
	if c, ok := n.clock.(interface{ MonotonicUntil(time.Time) time.Duration }); ok {
		return c.MonotonicUntil(t)
	}
	return t.Sub(n.clock.Now())
}

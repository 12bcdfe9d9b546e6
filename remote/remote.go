package remote

import (
	"errors"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/transport"
)

// Remote connects an actor system to others. Make one with [Start]. All methods
// are safe for concurrent use.
type Remote struct {
	*node
	*peers
	*acceptor
	listener  transport.Listener
	plaintext bool
	offers    offers

	leavingMu  sync.Mutex
	leaving    int
	flushTimer actor.Timer
	closed     actor.Latch
}

// Addr returns the "host:port" by which other nodes know this one.
func (r *Remote) Addr() string { return r.self.Addr }

// Bound returns the "host:port" at which this node listens. It differs from Addr behind
// proxies and address translation.
func (r *Remote) Bound() string { return r.listener.Addr() }

var errEarlierSelf = errors.New("the ref is of an earlier incarnation of this node")

// linkTo returns the way to an actor of another node.
func (r *Remote) linkTo(to actor.Location) actor.Link {
	if to.Addr == r.self.Addr {
		return &deadLink{node: r.node, to: to, reason: actor.DropStopped, cause: errEarlierSelf}
	}
	p, ok := r.peer(to.Addr, Member)
	if !ok {
		return &deadLink{node: r.node, to: to, reason: actor.DropUnreachable, cause: errTooManyPeers}
	}
	return newLink(p, to)
}

// Quarantine declares the incarnation uid of the node at addr permanently dead. Its
// connections are closed, watchers of its actors get their Terminated, and it is refused
// when it connects again. Uid 0 means the incarnation that is known; if none is, nothing
// happens. Another incarnation at the same address is let in at once. Quarantine returns
// before all of that is done.
func (r *Remote) Quarantine(addr string, uid uint64) {
	if p, ok := r.peer(addr, Member); ok {
		p.post(func(a *assoc.Association, now time.Time) { a.Quarantine(now, uid) })
	}
}

// Probe asks an address who is there, even if it was asked a moment ago. [Connected]
// reports an incarnation that wasn't known, [NotConnected] that there was no answer.
func (r *Remote) Probe(addr string) {
	if p, ok := r.peer(addr, Member); ok {
		p.post(func(a *assoc.Association, now time.Time) { a.Probe(now) })
	}
}

// CheckConnection finds out whether the connections to a node still work. Call it when the
// incarnation uid doesn't answer although it should, and again while that lasts. If it answers
// on a new connection, and half a second later still not on the open ones, a firewall has
// forgotten these, or the host has moved: they are replaced, and [ConnectionLost] says what may
// be lost. Nothing happens if another incarnation is known, or none. CheckConnection doesn't
// block.
func (r *Remote) CheckConnection(addr string, uid uint64) {
	if p := r.known(addr); p != nil {
		p.post(func(a *assoc.Association, now time.Time) { a.Silent(now, uid) })
	}
}

// PeerUID returns the uid of the incarnation known to be at addr, or 0.
func (r *Remote) PeerUID(addr string) uint64 {
	p := r.known(addr)
	if p == nil {
		return 0
	}
	return p.known.Load().present.UID
}

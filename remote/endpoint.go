package remote

import (
	"errors"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/transport"
)

// endpoint assembles the parts of remoting behind a [Remote].
type endpoint struct {
	*node
	*peers
	*acceptor
	lifelines *lifelines
	listener  transport.Listener
	plaintext bool
	offers    offers

	leavingMu  sync.Mutex
	leaving    int
	flushTimer actor.Timer
	closed     actor.Latch
}

// Addr implements [Remote.Addr].
func (r *endpoint) Addr() string { return r.self.Addr }

// Bound implements [Remote.Bound].
func (r *endpoint) Bound() string { return r.listener.Addr() }

// met implements peerHost.
func (r *endpoint) met(addr string) { r.lifelines.met(addr) }

var errEarlierSelf = errors.New("the ref is of an earlier incarnation of this node")

// linkTo returns the way to an actor of another node.
func (r *endpoint) linkTo(to actor.Location) actor.Link {
	if to.Addr == r.self.Addr {
		return &deadLink{node: r.node, to: to, reason: actor.DropStopped, cause: errEarlierSelf}
	}
	p, ok := r.peer(to.Addr, Member)
	if !ok {
		return &deadLink{node: r.node, to: to, reason: actor.DropUnreachable, cause: errTooManyPeers}
	}
	return newLink(p, to)
}

// Quarantine implements [Remote.Quarantine].
func (r *endpoint) Quarantine(addr string, uid uint64) {
	if p, ok := r.peer(addr, Member); ok {
		p.post(func(a *assoc.Association, now time.Time) { a.Quarantine(now, uid) })
	}
}

// Probe implements [Remote.Probe].
func (r *endpoint) Probe(addr string) {
	if p, ok := r.peer(addr, Member); ok {
		p.post(func(a *assoc.Association, now time.Time) { a.Probe(now) })
	}
}

// CheckConnection implements [Remote.CheckConnection].
func (r *endpoint) CheckConnection(addr string, uid uint64) {
	if p := r.known(addr); p != nil {
		p.post(func(a *assoc.Association, now time.Time) { a.Silent(now, uid) })
	}
}

// PeerUID implements [Remote.PeerUID].
func (r *endpoint) PeerUID(addr string) uint64 {
	p := r.known(addr)
	if p == nil {
		return 0
	}
	return p.known.Load().present.UID
}

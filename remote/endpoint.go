package remote

import (
	"errors"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/transport"
)

// endpoint implements [Remote]. It combines the shared node state, the table of peers, the inbound
// connections and the lifelines.
type endpoint struct {
	*node
	*peers
	*acceptor
	lifelines *lifelines
	listener  transport.Listener
	plaintext bool
	offers    offers

	leavingMu sync.Mutex
	// leaving counts the peers whose shutdown handshake is still in progress.
	leaving    int
	flushTimer actor.Timer
	closed     actor.Latch
}

// Addr implements [Remote.Addr].
func (r *endpoint) Addr() string { return r.self.Addr }

// Bound implements [Remote.Bound].
func (r *endpoint) Bound() string { return r.listener.Addr() }

// met implements peerOwner.
func (r *endpoint) met(addr string) { r.lifelines.met(addr) }

var errEarlierSelf = errors.New("the ref is of an earlier incarnation of this node")

// linkTo returns the link through which a ref sends to the remote actor at the given location. The
// link drops all messages if the actor is on an earlier incarnation of this node, or if the limit
// on peers is reached.
func (r *endpoint) linkTo(to actor.Location) access.Link {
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

// Probe implements remoteaccess.Handle.
func (r *endpoint) Probe(addr string) {
	if p, ok := r.peer(addr, Member); ok {
		p.post(func(a *assoc.Association, now time.Time) { a.Probe(now) })
	}
}

// CheckConnection implements remoteaccess.Handle.
func (r *endpoint) CheckConnection(addr string, uid uint64) {
	if p := r.known(addr); p != nil {
		p.post(func(a *assoc.Association, now time.Time) { a.Silent(now, uid) })
	}
}

// PeerUID implements remoteaccess.Handle.
func (r *endpoint) PeerUID(addr string) uint64 {
	p := r.known(addr)
	if p == nil {
		return 0
	}
	return p.known.Load().present.UID
}

// announceTypes takes the fingerprint of the types after the setup, and sends it to the peers that
// have already connected.
func (r *endpoint) announceTypes() {
	r.setupTypes.Store(r.sys.Registry().Fingerprint())
	for _, i := range r.acceptor.sortedConns() {
		if i.welcomed.Load() {
			i.replyTypes()
		}
	}
	for _, p := range r.sortedPeers() {
		p.post(func(a *assoc.Association, _ time.Time) { p.compareTypes(a.Peer().UID, 0) })
	}
}

package remote

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/transport"
)

const (
	maxHandshakes        = 512 // limit on connections with an unfinished handshake
	maxHandshakesPerHost = 64  // limit on unfinished handshakes from a single host
)

// acceptor manages the connections that other nodes have dialed.
type acceptor struct {
	*node
	others *peers
	large  budget // memory for incoming large messages
	ended  func() // called after each inbound connection has closed

	mu       sync.Mutex
	ready    bool             // set once Start has attached the system, or has failed
	early    []transport.Conn // connections accepted before Start had finished
	conns    map[uint64]*inbound
	lastConn uint64
	gate     *gate
}

// accept starts the handshake on a connection that another node has dialed, or closes the
// connection if Config.AcceptRate is exceeded. Connections that arrive before Start has finished
// are queued.
func (a *acceptor) accept(conn transport.Conn) {
	if a.admitConn(conn) != nil {
		return
	}
	a.mu.Lock()
	if !a.ready {
		a.early = append(a.early, conn)
		a.mu.Unlock()
		return
	}
	host := hostOf(conn.Peer())
	if !a.gate.take(a.clock.Now(), host) {
		a.mu.Unlock()
		a.logUntrusted().Str("from", host).Int("rate", a.cfg.AcceptRate).Msg("more connections a second than the limit allows; see AcceptRate")
		conn.Close()
		conn.Start(nobody{})
		return
	}
	a.lastConn++
	i := newInbound(a.node, a, &a.large, a.lastConn, conn)
	a.conns[i.id] = i
	evicted := a.handshakeToEvict(i.host)
	a.mu.Unlock()
	a.alive.begin()
	if evicted != nil {
		a.logUntrusted().Str("from", evicted.conn.Peer()).Msg("too many connections that haven't completed the handshake; closing the oldest")
		evicted.kill()
	}
	i.timer = a.clock.AfterFunc(a.cfg.HandshakeTimeout, func() {
		if !i.open.Load() {
			i.kill()
		}
	})
	a.startConn(conn, i, &i.greeting.layer)
	// A concurrent Close may have listed the connections before this one was registered.
	if a.over.Load() {
		i.kill()
	} else if a.closing.Load() {
		i.refuse(a.stoppingNow())
	}
}

// handshakeToEvict returns the connection to close if there are too many unfinished handshakes, either
// in total or from host. Otherwise it returns nil. The limit per host keeps one host from crowding
// out the others. The caller holds a.mu.
func (a *acceptor) handshakeToEvict(host string) *inbound {
	if len(a.conns) <= maxHandshakesPerHost {
		return nil
	}
	var all, same pendingHandshakes
	for _, i := range a.conns { //det:ok the lowest id is the same in every order
		if i.open.Load() || i.dead.Load() {
			continue
		}
		all.add(i)
		if i.host == host {
			same.add(i)
		}
	}
	switch {
	case same.count > maxHandshakesPerHost:
		return same.oldest
	case all.count > maxHandshakes:
		return all.oldest
	}
	return nil
}

// pendingHandshakes counts connections with an unfinished handshake, and tracks the oldest one.
type pendingHandshakes struct {
	count  int
	oldest *inbound
}

func (u *pendingHandshakes) add(i *inbound) {
	u.count++
	if u.oldest == nil || i.id < u.oldest.id {
		u.oldest = i
	}
}

// open starts to handle inbound connections, beginning with those that were queued before remoting
// was attached to the system.
func (a *acceptor) open() {
	a.mu.Lock()
	a.ready = true
	early := a.early
	a.early = nil
	a.mu.Unlock()
	for _, conn := range early {
		a.accept(conn)
	}
}

// abandon closes the inbound connections that were queued during a Start that has failed.
func (a *acceptor) abandon() {
	a.mu.Lock()
	early := a.early
	a.early, a.ready = nil, true
	a.mu.Unlock()
	a.over.Store(true)
	for _, conn := range early {
		a.accept(conn)
	}
}

func (a *acceptor) inboundOf(id uint64) *inbound {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.conns[id]
}

func (a *acceptor) peerAt(addr string, class Class) (*peer, bool) { return a.others.peer(addr, class) }

func (a *acceptor) closed(i *inbound) {
	a.mu.Lock()
	delete(a.conns, i.id)
	a.mu.Unlock()
	a.alive.end()
	a.ended()
}

func (a *acceptor) reply(conn uint64, frame []byte) {
	if i := a.inboundOf(conn); i != nil {
		i.reply(frame)
	}
}

// welcome completes the handshake of the inbound connection with the id conn, and closes the
// dialer's earlier connections for the same lane. If one of them is still being read, welcome is
// called again after that read, so that old messages can't interleave with new ones.
func (a *acceptor) welcome(conn uint64) {
	i := a.inboundOf(conn)
	if i == nil {
		return
	}
	if !i.peer.recordClass(i.who.UID, i.class) { // the incarnation has meanwhile connected with more permissions
		// refuseDialer always returns errNoMore, which only matters to a caller that is reading
		// frames.
		_ = i.refuseDialer(&dialerRefusal{who: i.who, why: a.otherClass()})
		return
	}
	early := false // whether the dialer abandoned a connection that looks open here
	for _, old := range a.sortedConns() {
		if old != i && old.isLane() && old.lane == i.lane && old.who.Addr == i.who.Addr && old.who.UID == i.who.UID {
			early = early || !old.dead.Load()
			if !old.replace(i) {
				return
			}
		}
	}
	i.welcome()
	i.exchangeTypes()
	if early && i.lane == proto.LaneControl {
		// The fault that silently broke the peer's connection may also have broken the connections
		// that this node dialed, so check them.
		i.peer.post(func(p *assoc.Association, now time.Time) { p.Silent(now, i.who.UID) })
	}
}

// allowLifeline implements inboundOwner. It closes the dialer's earlier lifelines, which the dialer
// has abandoned, and reports whether the limit on lifelines allows i.
func (a *acceptor) allowLifeline(i *inbound) bool {
	others := 0
	for _, old := range a.sortedConns() {
		switch {
		case !old.lifeline.Load():
		case old.who.Addr == i.who.Addr && old.who.UID == i.who.UID:
			old.kill()
		default:
			others++
		}
	}
	return others < maxPeers
}

func (a *acceptor) refuse(conn uint64, no proto.Refusal) {
	if i := a.inboundOf(conn); i != nil {
		i.refuse(no)
	}
}

// sortedConns returns the inbound connections in the order in which they were accepted.
func (a *acceptor) sortedConns() []*inbound {
	a.mu.Lock()
	defer a.mu.Unlock()
	conns := make([]*inbound, 0, len(a.conns))
	for _, id := range slices.Sorted(maps.Keys(a.conns)) {
		conns = append(conns, a.conns[id])
	}
	return conns
}

// closeInbound closes the inbound connections from the incarnation uid at addr, which is gone. If
// gently is true, each connection writes its queued replies and then closes. If it is false, each
// is closed with a refusal that tells the peer that this node has declared it dead.
func (a *acceptor) closeInbound(addr string, uid uint64, gently bool) {
	for _, i := range a.sortedConns() {
		if !i.open.Load() || i.who.Addr != addr || i.who.UID != uid {
			continue
		}
		i.decoders.abandon()
		if gently {
			i.finish()
		} else {
			i.refuse(proto.Refusal{Code: proto.RefusedGone, UID: a.self.UID, Text: "this incarnation was declared dead here; restart it"})
		}
	}
}

// closeLessPrivileged closes the inbound connections from the incarnation uid at addr that were
// authenticated with fewer permissions than class grants.
func (a *acceptor) closeLessPrivileged(addr string, uid uint64, class Class) {
	for _, i := range a.sortedConns() {
		if i.open.Load() && i.who.Addr == addr && i.who.UID == uid && i.class > class {
			i.kill()
		}
	}
}

// classesOf returns the access class of each inbound connection whose id is in conns. It skips
// connections that have closed.
func (a *acceptor) classesOf(conns []uint64) (classes []Class) {
	for _, conn := range conns {
		if i := a.inboundOf(conn); i != nil {
			classes = append(classes, i.class)
		}
	}
	return classes
}

// hasInbound reports whether the incarnation uid at addr has an open connection to this node that
// it has dialed itself. Lifelines don't count.
func (a *acceptor) hasInbound(addr string, uid uint64) bool {
	return slices.ContainsFunc(a.sortedConns(), func(i *inbound) bool {
		return i.isLane() && !i.dead.Load() && i.who.Addr == addr && i.who.UID == uid
	})
}

// unread reports whether any inbound connection is still being read, so that more messages may
// arrive.
func (a *acceptor) unread() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, i := range a.conns { //det:ok whether there is one is the same in every order
		if i.isLane() && !i.dead.Load() {
			return true
		}
	}
	return false
}

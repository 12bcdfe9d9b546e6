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
	maxUnknown  = 512 // connections that haven't completed the handshake
	unknownHost = 64  // of them from one host
)

// acceptor manages the connections that other nodes have dialed.
type acceptor struct {
	*node
	others *peers
	large  budget // memory for incoming large messages
	ended  func() // called when a connection has ended

	mu       sync.Mutex
	ready    bool             // accept may handle connections
	early    []transport.Conn // connections from before ready
	conns    map[uint64]*inbound
	lastConn uint64
	gate     *gate
}

// accept takes a connection that another node dialed.
func (a *acceptor) accept(conn transport.Conn) {
	a.mu.Lock()
	if !a.ready {
		a.early = append(a.early, conn)
		a.mu.Unlock()
		return
	}
	host := hostOf(conn.Peer())
	if !a.gate.take(a.clock.Now(), host) {
		a.mu.Unlock()
		a.logUntrusted().Str("from", host).Int("rate", a.cfg.AcceptRate).Msg("more connections a second than are taken; see AcceptRate")
		conn.Close()
		conn.Start(nobody{})
		return
	}
	a.lastConn++
	i := newInbound(a.node, a, &a.large, a.lastConn, conn)
	a.conns[i.id] = i
	evicted := a.oldestUnknown(i.host)
	a.mu.Unlock()
	a.alive.begin()
	if evicted != nil {
		a.logUntrusted().Str("from", evicted.conn.Peer()).Msg("too many connections that don't say who they are; closing the oldest")
		evicted.kill()
	}
	i.timer = a.clock.AfterFunc(a.cfg.HandshakeTimeout, func() {
		if !i.open.Load() {
			i.kill()
		}
	})
	conn.Start(i)
	if a.over.Load() {
		i.kill()
	} else if a.closing.Load() {
		i.refuse(a.stoppingNow())
	}
}

// nobody is the handler of connections that are closed at once.
type nobody struct{}

func (nobody) Data([]byte)        {}
func (nobody) Outgoing() [][]byte { return nil }
func (nobody) Closed(error)       {}

// oldestUnknown returns the connection to close when too many wait to be let in: in total, or
// from one host, so that one host can't crowd out the others.
func (a *acceptor) oldestUnknown(host string) *inbound {
	if len(a.conns) <= unknownHost {
		return nil
	}
	var all, same unknowns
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
	case same.count > unknownHost:
		return same.oldest
	case all.count > maxUnknown:
		return all.oldest
	}
	return nil
}

// unknowns counts the connections that wait to be let in.
type unknowns struct {
	count  int
	oldest *inbound
}

func (u *unknowns) add(i *inbound) {
	u.count++
	if u.oldest == nil || i.id < u.oldest.id {
		u.oldest = i
	}
}

// open handles the connections that came before the system was attached.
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

// abandon closes the connections that came before Start failed.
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

// welcome lets a connection in once nothing more is read from the connections that it
// replaces. The dialer has given those up, and their last messages must not mix with new
// ones.
func (a *acceptor) welcome(conn uint64) {
	i := a.inboundOf(conn)
	if i == nil {
		return
	}
	if !i.peer.admit(i.who.UID, i.class) { // the same incarnation has come in with more permissions meanwhile
		_ = i.refuseDialer(&dialerRefusal{who: i.who, why: a.otherClass()}) // the error only says that the connection is over
		return
	}
	early := false // the dialer has given up a connection that looks open from here
	for _, old := range a.sortedConns() {
		if old != i && old.isLane() && old.lane == i.lane && old.who.Addr == i.who.Addr && old.who.UID == i.who.UID {
			early = early || !old.dead.Load()
			if !old.replace(i) {
				return
			}
		}
	}
	i.welcome()
	if early && i.lane == proto.LaneControl {
		// What has cut that connection may have cut those of this node, too.
		i.peer.post(func(p *assoc.Association, now time.Time) { p.Silent(now, i.who.UID) })
	}
}

// admitLifeline implements inboundOwner. The dialer has given up its earlier lifeline.
func (a *acceptor) admitLifeline(i *inbound) bool {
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

// sortedConns returns the connections in the order in which they came.
func (a *acceptor) sortedConns() []*inbound {
	a.mu.Lock()
	defer a.mu.Unlock()
	conns := make([]*inbound, 0, len(a.conns))
	for _, id := range slices.Sorted(maps.Keys(a.conns)) {
		conns = append(conns, a.conns[id])
	}
	return conns
}

// closeInbound ends the connections of an incarnation that is gone. If gently is set, it
// first writes the answers that are still queued.
func (a *acceptor) closeInbound(addr string, uid uint64, gently bool) {
	for _, i := range a.sortedConns() {
		if !i.open.Load() || i.who.Addr != addr || i.who.UID != uid {
			continue
		}
		if gently {
			i.finish()
		} else {
			i.refuse(proto.Refusal{Code: proto.RefusedGone, UID: a.self.UID, Text: "this incarnation was declared dead here; restart it"})
		}
	}
}

// closeLessPrivileged ends the connections of an incarnation that were let in with fewer
// permissions than class has.
func (a *acceptor) closeLessPrivileged(addr string, uid uint64, class Class) {
	for _, i := range a.sortedConns() {
		if i.open.Load() && i.who.Addr == addr && i.who.UID == uid && i.class > class {
			i.kill()
		}
	}
}

// classesOf returns the classes of those connections that are still open.
func (a *acceptor) classesOf(conns []uint64) (classes []Class) {
	for _, conn := range conns {
		if i := a.inboundOf(conn); i != nil {
			classes = append(classes, i.class)
		}
	}
	return classes
}

// hasInbound reports whether an incarnation has a connection to this node.
func (a *acceptor) hasInbound(addr string, uid uint64) bool {
	return slices.ContainsFunc(a.sortedConns(), func(i *inbound) bool {
		return i.isLane() && !i.dead.Load() && i.who.Addr == addr && i.who.UID == uid
	})
}

// unread reports whether a connection may still bring messages.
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

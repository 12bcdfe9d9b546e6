package cluster

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
)

const (
	// firstCheckSeq is the lowest sequence number of a check: an extra heartbeat that only tests
	// whether a member should be suspected. The separate range keeps the answers away from the
	// failure detector, so checks don't affect when a node becomes unreachable.
	firstCheckSeq = 1 << 63
	// removedSuspectFor is how long a suspected member remains suspected after its removal from the
	// cluster.
	removedSuspectFor = time.Minute
)

func isCheck(seq uint64) bool { return seq >= firstCheckSeq && seq != probeSeq }

// suspicionState decides which members are suspected. A member is suspected if a connection to it
// has broken, or if it hasn't answered a heartbeat within Heartbeat.Every. Members that this node
// doesn't monitor are sent a heartbeat (a [check]) only if there is a sign of trouble.
// suspicionState does no I/O; the heartbeat actor drives it.
type suspicionState struct {
	cfg Heartbeat
	// peers lists the other members in node order, followed by removed members that are still
	// suspected.
	peers    []*suspicionPeer
	lastSeq  uint64
	lastReap time.Time
	checks   []check // extra heartbeats that the heartbeat actor has yet to send
}

// check is an extra heartbeat that tests whether a member should be suspected. The failure detector
// ignores the answer.
type check struct {
	to  membership.Node
	seq uint64
}

// traffic holds counters for the user messages sent to a peer and received from it. Their absolute
// values are irrelevant; they only show whether there was traffic between two readings.
type traffic struct{ sent, arrived uint64 }

type suspicionPeer struct {
	node        membership.Node
	suspected   bool
	unreachable bool      // whether any member reports the peer as unreachable
	dead        bool      // the peer is downed or removed, so its answers are ignored
	removedAt   time.Time // when the peer was removed, or zero while it is a member
	askedAt     time.Time // send time of the oldest unanswered heartbeat, or zero
	// needs is the lowest sequence number of a heartbeat that the peer must answer in order to stop
	// being suspected. It is set when a connection breaks, so that answers to earlier heartbeats
	// are ignored, and is 0 otherwise.
	needs uint64
	// rechecked is set when a heartbeat from the suspected peer has triggered an extra heartbeat to
	// it. This happens at most once per round.
	rechecked bool
	traffic   traffic // message counters for the peer at the last heartbeat round
}

func newSuspicionState(cfg Heartbeat) *suspicionState {
	return &suspicionState{cfg: cfg, lastSeq: firstCheckSeq - 1}
}

func (s *suspicionState) setView(now time.Time, v membership.View) {
	former := make(map[membership.Node]*suspicionPeer, len(s.peers))
	for _, p := range s.peers {
		former[p.node] = p
	}
	unreachable := v.Unreachable()
	var peers []*suspicionPeer
	for _, m := range v.Members() {
		if m.Node == v.Self {
			continue
		}
		p := former[m.Node]
		if p == nil {
			p = &suspicionPeer{node: m.Node}
		}
		delete(former, m.Node)
		p.dead = m.Status == membership.Down
		p.unreachable = slices.ContainsFunc(unreachable, func(u membership.Member) bool { return u.Node == m.Node })
		peers = append(peers, p)
	}
	for _, p := range s.peers {
		if former[p.node] == nil || !p.suspected {
			continue
		}
		if p.removedAt.IsZero() {
			p.dead, p.removedAt = true, now
		}
		peers = append(peers, p)
	}
	s.peers = peers
}

// living returns the entry for the member n, or nil if n is unknown, downed or removed. A UID of 0
// matches any incarnation at n.Addr.
func (s *suspicionState) living(n membership.Node) *suspicionPeer {
	for _, p := range s.peers {
		if !p.dead && p.node.Addr == n.Addr && (n.UID == 0 || p.node.UID == n.UID) {
			return p
		}
	}
	return nil
}

// broke suspects n because a connection to it has closed, and queues an extra heartbeat to n. That
// heartbeat is delivered on the next connection, so a healthy node is cleared one round trip after
// reconnecting.
func (s *suspicionState) broke(now time.Time, n membership.Node) {
	if p := s.living(n); p != nil {
		s.check(now, p)
		p.suspected, p.needs = true, s.lastSeq
	}
}

// unconnected suspects the member at addr because an attempt to connect has failed. It does nothing
// if the member is already suspected, because attempts are repeated in quick succession.
func (s *suspicionState) unconnected(now time.Time, addr string) {
	if p := s.living(membership.Node{Addr: addr}); p != nil && !p.suspected {
		s.broke(now, p.node)
	}
}

// heartbeatReceived handles a heartbeat from n. If n is suspected, it has evidently reconnected,
// and is sent an extra heartbeat at once, because its answer to an earlier one may have been lost.
func (s *suspicionState) heartbeatReceived(now time.Time, n membership.Node) {
	if p := s.living(n); p != nil && p.suspected && !p.rechecked {
		p.rechecked = true
		s.check(now, p)
	}
}

// answered records n's answer to the heartbeat seq. It reports whether n was suspected and no
// longer is.
func (s *suspicionState) answered(n membership.Node, seq uint64) (ended bool) {
	p := s.living(n)
	if p == nil || seq < p.needs {
		return false
	}
	ended = p.suspected
	p.suspected, p.needs, p.askedAt = false, 0, time.Time{}
	return ended
}

// round is called for each round of regular heartbeats, whose receivers are given in neighbours. It
// queues an extra heartbeat for every other member that is suspected or unreachable, or that was
// sent messages since the last round but has sent none back.
func (s *suspicionState) round(now time.Time, neighbours []membership.Node, trafficOf func(membership.Node) traffic) {
	for _, p := range s.peers {
		p.rechecked = false
		switch {
		case p.dead:
		case p.needs != 0:
			s.check(now, p)
		case slices.Contains(neighbours, p.node):
			p.ask(now)
		default:
			before := p.traffic
			p.traffic = trafficOf(p.node)
			oneWay := p.traffic.sent != before.sent && p.traffic.arrived == before.arrived
			if oneWay || p.suspected || p.unreachable {
				s.check(now, p)
			}
		}
	}
}

func (s *suspicionState) check(now time.Time, p *suspicionPeer) {
	s.lastSeq++
	s.checks = append(s.checks, check{p.node, s.lastSeq})
	p.ask(now)
}

func (p *suspicionPeer) ask(now time.Time) {
	if p.askedAt.IsZero() {
		p.askedAt = now
	}
}

// reap suspects the members whose answer to a heartbeat is overdue. If this node's own timer fired
// late, the deadlines are extended by that delay, because answers may have arrived without being
// read yet.
func (s *suspicionState) reap(now time.Time) {
	late := now.Sub(s.lastReap) - s.cfg.ReapEvery
	wasLate := !s.lastReap.IsZero() && late > lateFrom
	s.lastReap = now
	for _, p := range s.peers {
		switch {
		case p.askedAt.IsZero():
		case wasLate:
			p.askedAt = p.askedAt.Add(min(late, now.Sub(p.askedAt)))
		case now.Sub(p.askedAt) >= s.cfg.Every:
			p.suspected = true
		}
	}
	s.peers = slices.DeleteFunc(s.peers, func(p *suspicionPeer) bool {
		return !p.removedAt.IsZero() && now.Sub(p.removedAt) >= removedSuspectFor
	})
}

// takeChecks removes and returns the queued extra heartbeats, which the caller must send.
func (s *suspicionState) takeChecks() []check {
	checks := s.checks
	s.checks = nil
	return checks
}

// suspects returns the suspected nodes, sorted.
func (s *suspicionState) suspects() (set suspicion.Set) {
	for _, p := range s.peers {
		if p.suspected {
			set = append(set, p.node)
		}
	}
	slices.SortFunc(set, membership.Node.Compare)
	return set
}

package cluster

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
)

const (
	// firstCheckSeq is the number of the first check. A check is a heartbeat that the failure detector doesn't see, so
	// checks don't change when a node counts as unreachable.
	firstCheckSeq = 1 << 63
	// removedSuspectFor is how long a suspect stays in the set after its removal from the cluster.
	removedSuspectFor = time.Minute
)

func isCheck(seq uint64) bool { return seq >= firstCheckSeq && seq != probeSeq }

// suspicionState decides which members are suspected: a connection to the member has broken, or a heartbeat has had no
// answer for Heartbeat.Every. Members that aren't neighbours get a check only if there is a reason for doubt. The value
// is a pure part of the heartbeat actor.
type suspicionState struct {
	cfg      Heartbeat
	peers    []*suspicionPeer // the members in their order, and then removed suspects
	lastSeq  uint64
	lastReap time.Time
	checks   []check // that the actor has to send
}

// check is a heartbeat for one node.
type check struct {
	to  membership.Node
	seq uint64
}

// traffic has two counters of the user messages that this node exchanges with a peer. Only their changes have a meaning.
type traffic struct{ sent, arrived uint64 }

type suspicionPeer struct {
	node        membership.Node
	suspected   bool
	unreachable bool      // by the report of any member
	dead        bool      // downed or removed, so no answer counts
	removedAt   time.Time // zero: it is a member
	askedAt     time.Time // of the oldest heartbeat since the last answer; zero: none
	needs       uint64    // after a break, the first check whose answer counts; 0: every answer counts
	reminded    bool      // its own heartbeat has caused a check in this round
	traffic     traffic   // at the last round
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

// living returns the peer of a member that hasn't been downed, or nil. UID 0 stands for every incarnation at the address.
func (s *suspicionState) living(n membership.Node) *suspicionPeer {
	for _, p := range s.peers {
		if !p.dead && p.node.Addr == n.Addr && (n.UID == 0 || p.node.UID == n.UID) {
			return p
		}
	}
	return nil
}

// broke takes the end of a connection to n. The check waits for the next connection, so a harmless break costs a round trip.
func (s *suspicionState) broke(now time.Time, n membership.Node) {
	if p := s.living(n); p != nil {
		s.check(now, p)
		p.suspected, p.needs = true, s.lastSeq
	}
}

// unconnected takes a failed attempt to connect to an address. Attempts are repeated quickly, so only the first attempt counts.
func (s *suspicionState) unconnected(now time.Time, addr string) {
	if p := s.living(membership.Node{Addr: addr}); p != nil && !p.suspected {
		s.broke(now, p.node)
	}
}

// greeted takes a heartbeat of n. A suspect that has connected again gets a check at once, because the answer to an
// earlier check may have been lost.
func (s *suspicionState) greeted(now time.Time, n membership.Node) {
	if p := s.living(n); p != nil && p.suspected && !p.reminded {
		p.reminded = true
		s.check(now, p)
	}
}

// answered takes n's answer to a heartbeat or a check, and reports whether a suspicion has ended.
func (s *suspicionState) answered(n membership.Node, seq uint64) (ended bool) {
	p := s.living(n)
	if p == nil || seq < p.needs {
		return false
	}
	ended = p.suspected
	p.suspected, p.needs, p.askedAt = false, 0, time.Time{}
	return ended
}

// round is called with the neighbours that get a heartbeat now. Any other member gets a check if it is suspected or
// unreachable, or has sent nothing back since the last round although this node has sent it messages.
func (s *suspicionState) round(now time.Time, neighbours []membership.Node, trafficOf func(membership.Node) traffic) {
	for _, p := range s.peers {
		p.reminded = false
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

// reap suspects the members whose answer is overdue. If this node was late itself, answers may be waiting to be read,
// so the delay doesn't count.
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

// takeChecks returns the checks since the last call.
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

package failover

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/remote"
)

// doubtFor is how long after a suspicion the failures of new requests are blamed on that suspicion. A host that wakes from
// a pause answers heartbeats at once, but may have lost its lease.
const doubtFor = 5 * time.Second

// Answer is what is known about a property of a peer.
type Answer uint8

// The answers.
const (
	Unknown Answer = iota
	Yes
	No
)

// Peers are the hosts to which one component sends. They are safe for concurrent use.
type Peers struct {
	sys        *actor.System
	handle     *access.SystemHandle
	connection remote.Config
	kept       atomic.Int64 // asks in all keepers

	mu       sync.Mutex
	all      []*Peer
	suspects suspicion.Set
	stopped  bool                // no peer is held any more
	calmAt   time.Time           // until then, requests may be due or in doubt
	lostAt   map[actor.PID]*Peer // for each open ask that has lost a host, that host
}

// Peer is one incarnation of a host.
type Peer struct {
	Allowance
	Node  membership.Node
	peers *Peers
	held  atomic.Bool

	// The lock of the peers guards the rest.
	suspected, gone bool
	suspectedAt     time.Time
	doubtedUntil    time.Time
	deduplicates    Answer
	askedAt         time.Time // whether it deduplicates
}

// NewPeers returns an empty set. connection has the settings of remoting that are in force.
func NewPeers(sys *actor.System, connection remote.Config) *Peers {
	return &Peers{sys: sys, handle: access.System(sys), connection: connection, lostAt: map[actor.PID]*Peer{}}
}

// IsHeld reports whether the messages for the peer should wait. p may be nil.
func (p *Peer) IsHeld() bool { return p != nil && p.held.Load() }

// IsGone reports whether the peer has been downed or removed.
func (p *Peer) IsGone() bool {
	p.peers.mu.Lock()
	defer p.peers.mu.Unlock()
	return p.gone
}

// Of returns the peer of a member.
func (ps *Peers) Of(n membership.Node) *Peer {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if i := slices.IndexFunc(ps.all, func(p *Peer) bool { return p.Node == n }); i >= 0 {
		return ps.all[i]
	}
	p := &Peer{Node: n, peers: ps, Allowance: Allowance{sys: ps.sys, connection: &ps.connection}}
	ps.all = append(ps.all, p)
	ps.judge(p)
	return p
}

// Suspect takes the suspected nodes.
func (ps *Peers) Suspect(set suspicion.Set) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.suspects = set
	for _, p := range ps.all {
		ps.judge(p)
	}
}

// Review ends the holding for peers that have been suspected for DeliverBy. Their connections then decide whether the
// messages expire. The component calls Review at each tick.
func (ps *Peers) Review() {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range ps.all {
		ps.judge(p)
	}
}

// StopHolding makes messages go to the connections from now on, because this node can't wait any longer. It reports
// whether that is news.
func (ps *Peers) StopHolding() (changed bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.stopped {
		return false
	}
	ps.stopped = true
	for _, p := range ps.all {
		ps.judge(p)
	}
	return true
}

// judge updates a peer. The caller holds the lock.
func (ps *Peers) judge(p *Peer) {
	was := p.suspected
	p.suspected = ps.suspects.Has(p.Node)
	if p.suspected && !was {
		p.suspectedAt = ps.sys.Clock().Now()
	}
	p.held.Store(p.suspected && !ps.stopped && !ps.isOverdue(p))
	if was && !p.suspected {
		p.doubtedUntil = ps.sys.Clock().Now().Add(doubtFor)
		ps.calmAt = p.doubtedUntil
	}
}

func (ps *Peers) isOverdue(p *Peer) bool {
	limit := ps.connection.DeliverBy
	return limit > 0 && ps.sys.Clock().Now().Sub(p.suspectedAt) >= limit
}

// Members forgets the peers that have been downed or removed, and reports whether there are any.
func (ps *Peers) Members(v membership.View) (someGone bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	before := len(ps.all)
	ps.all = slices.DeleteFunc(ps.all, func(p *Peer) bool {
		m, isMember := v.Member(p.Node)
		p.gone = p.Node != v.Self && (!isMember || m.Status == membership.Down)
		return p.gone
	})
	return len(ps.all) < before
}

// IsCalm reports whether no peer has been in trouble lately, so that the component needn't look at its keepers.
func (ps *Peers) IsCalm(now time.Time) bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return !now.Before(ps.calmAt) && !slices.ContainsFunc(ps.all, func(p *Peer) bool { return p.suspected })
}

// noteFailure ends the calm, because a request is due.
func (ps *Peers) noteFailure() {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.calmAt = ps.sys.Clock().Now().Add(doubtFor)
}

// noteLoss records that a peer has lost the request of an ask. If an earlier attempt was lost in
// another failure, it returns the peer of that attempt and true.
func (ps *Peers) noteLoss(ask actor.PID, p *Peer) (first *Peer, again bool) {
	ps.mu.Lock()
	first, again = ps.lostAt[ask]
	// A route may still lead to the dead host for a moment, which is no second failure. A healthy
	// peer loses requests only by forwarding them, each time to another host.
	sameFailure := again && first.Node == p.Node && (p.suspected || p.gone || first.gone)
	if !again {
		ps.lostAt[ask] = p
	}
	ps.mu.Unlock()
	if !again {
		ps.handle.Asks.OnEnd(ask, func() {
			ps.mu.Lock()
			defer ps.mu.Unlock()
			delete(ps.lostAt, ask)
		})
	}
	return first, again && !sameFailure
}

// doubts reports whether the peer may have lost a request that was sent at some time.
func (p *Peer) doubts(sentAt time.Time) bool {
	p.peers.mu.Lock()
	defer p.peers.mu.Unlock()
	return p.suspected || p.gone || sentAt.Before(p.doubtedUntil)
}

// SetDeduplicates records whether the entities on a peer recognise a command that comes again.
func (p *Peer) SetDeduplicates(yes bool) {
	p.peers.mu.Lock()
	defer p.peers.mu.Unlock()
	p.deduplicates = No
	if yes {
		p.deduplicates = Yes
	}
}

// Deduplicates says whether a command may go to a peer again. A peer forwards messages when its shard has moved, so a single
// peer that doesn't deduplicate makes the answer No for all.
func (ps *Peers) Deduplicates(p *Peer) Answer {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if slices.ContainsFunc(ps.all, func(other *Peer) bool { return other.deduplicates == No }) {
		return No
	}
	return p.deduplicates
}

// ToAsk returns the peers that the component should ask now whether they deduplicate.
func (ps *Peers) ToAsk(now time.Time, retry time.Duration) (due []*Peer) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range ps.all {
		if p.deduplicates == Unknown && !p.suspected && !now.Before(p.askedAt.Add(retry)) {
			p.askedAt = now
			due = append(due, p)
		}
	}
	return due
}

package failover

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
	"github.com/troupe-go/troupe/remote"
)

// doubtFor is how long after a host stops being suspected the failures of new requests are still
// attributed to a failover. A host that wakes from a pause answers heartbeats at once, but may have
// lost its lease.
const doubtFor = 5 * time.Second

// Answer is a yes-or-no fact about a peer that may not be known yet.
type Answer uint8

// The values of [Answer].
const (
	Unknown Answer = iota
	Yes
	No
)

// Peers tracks the state of the hosts to which one region or singleton proxy sends. It is safe for
// concurrent use.
type Peers struct {
	sys        *actor.System
	handle     *access.SystemHandle
	connection remote.Config
	// kept is the total number of unanswered asks that are remembered so that they can be resent if
	// their host fails.
	kept atomic.Int64

	mu       sync.Mutex
	all      []*Peer
	suspects suspicion.Set
	// stopped is set by StopHolding. From then on, messages for suspected hosts aren't held back.
	stopped bool
	// calmAt is the earliest time at which IsStable may return true after a failed request or the
	// end of a suspicion. IsStable stays false beyond that time while any peer is suspected.
	calmAt time.Time
	lostAt map[actor.PID]*Peer // for each pending ask, the first host that lost it
}

// Peer is this node's record of one incarnation of a host: whether the host is suspected or gone,
// whether it deduplicates commands, and the capacity for holding back its messages.
type Peer struct {
	Allowance
	Node  membership.Node
	peers *Peers
	held  atomic.Bool

	// suspected is set while the host is suspected, and gone once it is downed or removed. Peers.mu
	// guards them and the fields below.
	suspected, gone bool
	suspectedAt     time.Time
	doubtedUntil    time.Time
	deduplicates    Answer
	askedAt         time.Time // when the host was last asked if it deduplicates commands
}

// NewPeers returns an empty set of peers. connection must be the node's effective remoting
// configuration.
func NewPeers(sys *actor.System, connection remote.Config) *Peers {
	return &Peers{sys: sys, handle: access.System(sys), connection: connection, lostAt: map[actor.PID]*Peer{}}
}

// IsHeld reports whether messages for p should be held back because p is suspected. It returns
// false if p is nil.
func (p *Peer) IsHeld() bool { return p != nil && p.held.Load() }

// IsGone reports whether the peer has been downed or removed.
func (p *Peer) IsGone() bool {
	p.peers.mu.Lock()
	defer p.peers.mu.Unlock()
	return p.gone
}

// Of returns the Peer for the member n, and creates it on first use.
func (ps *Peers) Of(n membership.Node) *Peer {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if i := slices.IndexFunc(ps.all, func(p *Peer) bool { return p.Node == n }); i >= 0 {
		return ps.all[i]
	}
	p := &Peer{Node: n, peers: ps, Allowance: Allowance{sys: ps.sys, connection: &ps.connection}}
	ps.all = append(ps.all, p)
	ps.refresh(p)
	return p
}

// Suspect replaces the set of suspected nodes, and updates for which peers messages are held back.
func (ps *Peers) Suspect(set suspicion.Set) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.suspects = set
	for _, p := range ps.all {
		ps.refresh(p)
	}
}

// Review stops holding back messages for peers that have been suspected for DeliverBy or longer.
// The messages then go to the connection, which decides whether they expire. Call Review
// periodically.
func (ps *Peers) Review() {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range ps.all {
		ps.refresh(p)
	}
}

// StopHolding permanently stops holding back messages for suspected peers, for use when this node
// can't wait any longer. It returns true only on the first call.
func (ps *Peers) StopHolding() (changed bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.stopped {
		return false
	}
	ps.stopped = true
	for _, p := range ps.all {
		ps.refresh(p)
	}
	return true
}

// refresh recomputes whether p is suspected, and whether its messages are held back. The caller
// must hold ps.mu.
func (ps *Peers) refresh(p *Peer) {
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

// Members forgets the peers that are downed or removed according to v, and reports whether there
// were any.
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

// IsStable reports whether no peer has recently been suspected or has failed a request. If so, the
// caller needn't check whether any of its unanswered requests must be resent.
func (ps *Peers) IsStable(now time.Time) bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return !now.Before(ps.calmAt) && !slices.ContainsFunc(ps.all, func(p *Peer) bool { return p.suspected })
}

// noteFailure records that a request has to be resent, so that IsStable returns false for a while.
func (ps *Peers) noteFailure() {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.calmAt = ps.sys.Clock().Now().Add(doubtFor)
}

// noteLoss records that the peer p has lost the request of ask. again is true if the request was
// already lost once before, in a separate failure; first is then the peer that lost it that time.
// Two losses at the same suspected or dead peer count as one failure.
func (ps *Peers) noteLoss(ask actor.PID, p *Peer) (first *Peer, again bool) {
	ps.mu.Lock()
	first, again = ps.lostAt[ask]
	// Requests may still be routed to the dead host for a moment, so a second loss there counts as
	// the same failure. A second loss at a healthy peer counts as a new failure: such a peer loses
	// a request only by forwarding it, each time to a different host.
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

// doubts reports whether p may have lost a request that was sent at sentAt, because p is gone, is
// suspected, or was suspected around or after that time.
func (p *Peer) doubts(sentAt time.Time) bool {
	p.peers.mu.Lock()
	defer p.peers.mu.Unlock()
	return p.suspected || p.gone || sentAt.Before(p.doubtedUntil)
}

// SetDeduplicates records whether the entities on p recognise a command that they receive twice.
func (p *Peer) SetDeduplicates(yes bool) {
	p.peers.mu.Lock()
	defer p.peers.mu.Unlock()
	p.deduplicates = No
	if yes {
		p.deduplicates = Yes
	}
}

// Deduplicates reports whether a duplicate command that is sent to p would be detected. If any peer
// is known not to deduplicate, the answer is No for all peers, because p may forward the command
// after a shard has moved.
func (ps *Peers) Deduplicates(p *Peer) Answer {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if slices.ContainsFunc(ps.all, func(other *Peer) bool { return other.deduplicates == No }) {
		return No
	}
	return p.deduplicates
}

// ToAsk returns the peers that the caller should now ask whether they deduplicate commands. A peer
// that hasn't answered is returned again after the interval retry.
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

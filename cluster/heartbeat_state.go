package cluster

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/phi"
	"github.com/troupe-go/troupe/internal/gossip"
)

// heartbeatState decides which nodes to send heartbeats to, and which of them have been silent for
// long enough to be unreachable. It does no I/O; the heartbeat actor drives it.
type heartbeatState struct {
	cfg  Heartbeat
	self membership.Node
	view membership.View
	fd   *phi.Registry[membership.Node]
	// targets lists the members that this node monitors; see [gossip.HeartbeatTargets].
	targets []membership.Node
	// formerTargets lists silent members that are no longer assigned to this monitor. They still
	// receive heartbeats, so that this node notices if they recover.
	formerTargets []membership.Node
	// expected holds the deadline for each monitored node's first answer. If the node misses it,
	// its silence is measured from about that time.
	expected map[membership.Node]time.Time
	answered map[membership.Node]uint64 // highest heartbeat number that each node has answered
	// roundTrips holds the time that each node's answers are allowed to take; see creditedAt.
	roundTrips map[membership.Node]roundTrip
	lastBeat   time.Time
	lastReap   time.Time
	// gracePeriodEnd is the time until which this node reports no member as unreachable, because
	// its own process was paused.
	gracePeriodEnd time.Time
	// grace is the additional silence that this node tolerates from others because its own timers
	// have recently run late. Missing answers may then be caused by this node's own overload.
	grace time.Duration
}

func newHeartbeatState(cfg Heartbeat, self membership.Node) *heartbeatState {
	return &heartbeatState{
		cfg: cfg, self: self, view: membership.ViewOf(membership.State{}, self),
		expected: map[membership.Node]time.Time{}, answered: map[membership.Node]uint64{}, roundTrips: map[membership.Node]roundTrip{},
		// Both sides of a partition must detect it at about the same time, whatever their heartbeat
		// history. A short interruption that only one side saw must not make that side's detector
		// slower.
		fd: phi.NewRegistry[membership.Node](phi.Settings{
			Threshold: cfg.Threshold, AcceptablePause: cfg.AcceptablePause, FirstEstimate: cfg.Every, Fixed: cfg.Fixed,
			Jitter: cfg.Every / 4, MinStdDeviation: cfg.Every / 8,
		}),
	}
}

func (p *heartbeatState) setView(now time.Time, v membership.View) {
	before := p.active()
	p.view = v
	p.targets = gossip.HeartbeatTargets(v, p.cfg.MonitoredBy)
	p.formerTargets = nil
	for _, n := range before {
		_, member := v.Member(n)
		switch {
		case slices.Contains(p.targets, n):
		case member && (!p.fd.Available(n, now) || p.accused(n)):
			p.formerTargets = append(p.formerTargets, n)
		default:
			p.forget(n)
		}
	}
	for _, r := range v.Reachability().Records() {
		// A node may have answered, and stopped being a target, before this node's report that it
		// is unreachable appeared in a view. Only this node can withdraw the report, so it must
		// keep sending heartbeats to the node.
		if r.Observer == p.self && r.Status == membership.Unreachable && !slices.Contains(p.active(), r.Subject) {
			p.formerTargets = append(p.formerTargets, r.Subject)
		}
	}
	for _, n := range p.targets {
		if _, ok := p.expected[n]; !ok {
			p.expected[n] = now.Add(p.cfg.FirstAnswer)
		}
	}
}

func (p *heartbeatState) forget(n membership.Node) {
	p.fd.Remove(n)
	delete(p.expected, n)
	delete(p.answered, n)
	delete(p.roundTrips, n)
}

// active returns all nodes to which this node sends heartbeats.
func (p *heartbeatState) active() []membership.Node {
	return append(slices.Clone(p.targets), p.formerTargets...)
}

// accused reports whether this node itself has reported n as unreachable.
func (p *heartbeatState) accused(n membership.Node) bool {
	return p.view.Reachability().Status(p.self, n) != membership.Reachable
}

// beat returns the nodes to send a heartbeat to now. It also makes the failure detector start to
// measure the silence of nodes that have missed the deadline for their first answer.
func (p *heartbeatState) beat(now time.Time) []membership.Node {
	active := p.active()
	for _, n := range active {
		if !p.accused(n) && !p.fd.Monitoring(n) && !now.Before(p.expected[n]) {
			// Record a fictitious first answer, so that the detector starts to measure the silence.
			// This is skipped for a node that is already reported as unreachable, which would
			// otherwise appear to have recovered.
			p.fd.Heartbeat(n, now)
		}
	}
	return active
}

// silent returns the nodes that haven't answered the last two heartbeats. It must be called before
// each round of heartbeats. If the round itself is late, silent returns nil, because the answers
// may have arrived without being read yet.
func (p *heartbeatState) silent(now time.Time) (out []membership.Node) {
	late := now.Sub(p.lastBeat) > 2*p.cfg.Every
	p.lastBeat = now
	if late {
		return nil
	}
	for _, n := range p.active() {
		if p.fd.Silence(n, now) > 5*p.cfg.Every/2 {
			out = append(out, n)
		}
	}
	return out
}

// answers reports whether this node should answer a heartbeat from n. Downed and removed nodes
// receive no answer, so that they notice that they are cut off.
func (p *heartbeatState) answers(n membership.Node) bool {
	m, ok := p.view.Member(n)
	return !gossip.StateOf(p.view.State).Buried(n) && (!ok || m.Status != membership.Down)
}

// heard records n's answer to the heartbeat seq, and returns the time since n's previous answer. It
// ignores duplicate and outdated answers, and answers from nodes that aren't monitored, and returns
// 0 for them.
func (p *heartbeatState) heard(now time.Time, n membership.Node, seq uint64) time.Duration {
	if !p.awaits(n, seq) {
		return 0
	}
	p.answered[n] = seq
	return p.fd.Heartbeat(n, now)
}

// awaits reports whether n is monitored, and hasn't answered the heartbeat seq or a later one yet.
func (p *heartbeatState) awaits(n membership.Node, seq uint64) bool {
	return (slices.Contains(p.targets, n) || slices.Contains(p.formerTargets, n)) && seq > p.answered[n]
}

// roundTrip is how much of its round trip a node's latest answer was credited with, and when that
// answer arrived.
type roundTrip struct {
	credited  time.Duration
	arrivedAt time.Time
}

// creditedAt returns the time at which n counts as heard, if it now answers a heartbeat from the
// time sentAt. That is now, unless the answer has taken much longer than the one before.
//
// An answer that was stuck in the network doesn't show that the link works now. If it counted in
// full, this node would notice a partition seconds after the other side, or take the link for
// recovered, and outlive the removal margin. The round trip may therefore grow only by the time that
// the margin allows for a first answer. Further growth needs further answers, spread over time, so
// a link that is merely slow keeps working.
func (p *heartbeatState) creditedAt(now time.Time, n membership.Node, sentAt time.Time) time.Time {
	last := p.roundTrips[n]
	growth := min(now.Sub(last.arrivedAt), p.cfg.FirstAnswer+p.cfg.Every)
	credited := min(now.Sub(sentAt), last.credited+growth)
	p.roundTrips[n] = roundTrip{credited, now}
	age := now.Sub(sentAt) - credited
	if p.fd.Monitoring(n) {
		age = min(age, p.fd.Silence(n, now)) // the detector's time must not go backwards
	}
	return now.Add(-age)
}

// reap consults each node's failure detector (phi accrual by default), and returns the nodes to
// report as unreachable and the nodes to report as reachable again.
func (p *heartbeatState) reap(now time.Time) gossip.Observed {
	mayReport := p.mayReport(now)
	var out gossip.Observed
	for _, n := range p.active() {
		// The monitors of n received their last answers up to one interval apart. Once one monitor
		// has reported n, the others look ahead by that interval, because each late report would
		// restart the wait for a downing decision.
		ahead := now
		if len(p.view.AccusedBy(n)) > 0 {
			ahead = now.Add(p.cfg.Every)
		}
		switch {
		case mayReport && !p.accused(n) && !p.fd.Available(n, ahead.Add(-p.grace)):
			out.Unreachable = append(out.Unreachable, n)
		// The grace isn't applied here: a report is withdrawn only if the node really has answered.
		case p.accused(n) && p.fd.Monitoring(n) && p.fd.Available(n, ahead):
			out.Reachable = append(out.Reachable, n)
		}
	}
	return out
}

const (
	// maxGrace limits the additional silence that an overloaded monitor tolerates, as a multiple of
	// AcceptablePause. The total tolerance is thus at most four times AcceptablePause.
	maxGrace = 3
	// graceDecay sets how fast an overloaded monitor returns to its normal tolerance for silence.
	// Each check that runs on time reduces heartbeatState.grace by 1/graceDecay, which halves it in
	// 3.5 s with the default settings.
	graceDecay = 50
	// lateFrom is the largest delay of the failure detector's timer that counts as normal.
	lateFrom = 60 * time.Millisecond
	// pausedFrom is the delay of the failure detector's timer above which this process is assumed
	// to have been paused.
	pausedFrom = 250 * time.Millisecond
)

// mayReport reports whether the current check may mark other nodes as unreachable. It returns false
// if the check runs late, or shortly after this process was paused, because healthy nodes then seem
// silent until they have had time to answer. It also adjusts p.grace to the observed delay.
func (p *heartbeatState) mayReport(now time.Time) bool {
	late := now.Sub(p.lastReap) - p.cfg.ReapEvery
	first := p.lastReap.IsZero()
	p.lastReap = now
	switch {
	case first || late <= lateFrom:
		p.grace -= p.grace / graceDecay
		return !now.Before(p.gracePeriodEnd)
	case late > pausedFrom:
		p.gracePeriodEnd = now.Add(2 * p.cfg.Every)
	}
	p.grace = min(p.grace+late, maxGrace*p.cfg.AcceptablePause)
	return false
}

// suspicions returns the failure detector's current phi value for each monitored node.
func (p *heartbeatState) suspicions(now time.Time) []Suspicion {
	var all []Suspicion
	for _, n := range p.active() {
		all = append(all, Suspicion{Node: n, Phi: p.fd.Phi(n, now)})
	}
	return all
}

package cluster

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/phi"
)

// heartbeatState decides which nodes get heartbeats, and which have been silent for too
// long. It is the pure part of the heartbeat actor.
type heartbeatState struct {
	cfg            Heartbeat
	self           membership.Node
	view           membership.View
	fd             *phi.Registry[membership.Node]
	targets        []membership.Node             // neighbours on the ring
	formerTargets  []membership.Node             // silent former targets, kept so that their return is noticed
	expected       map[membership.Node]time.Time // when silence starts to count for nodes that have never answered
	answered       map[membership.Node]uint64    // the newest heartbeat that each node has answered
	lastBeat       time.Time
	lastReap       time.Time
	gracePeriodEnd time.Time // until then this node reports no other as unreachable, because it was paused itself
	// grace is extra silence that this node allows the others because its own timers have
	// recently run late: a node in trouble is a bad judge of others.
	grace time.Duration
}

func newHeartbeatState(cfg Heartbeat, self membership.Node) *heartbeatState {
	return &heartbeatState{
		cfg: cfg, self: self, view: membership.ViewOf(membership.State{}, self),
		expected: map[membership.Node]time.Time{}, answered: map[membership.Node]uint64{},
		// Both sides of a partition must notice it at the same time, whatever each has
		// been through. A short interruption that only one side saw must not make that
		// side slower.
		fd: phi.NewRegistry[membership.Node](phi.Settings{
			Threshold: cfg.Threshold, AcceptablePause: cfg.AcceptablePause, FirstEstimate: cfg.Every, Fixed: cfg.Fixed,
			Jitter: cfg.Every / 4, MinStdDeviation: cfg.Every / 8,
		}),
	}
}

func (p *heartbeatState) setView(now time.Time, v membership.View) {
	before := p.active()
	p.view = v
	p.targets = membership.HeartbeatTargets(v, p.cfg.MonitoredBy)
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
		// The node may have answered and left the ring before this node's own report came
		// back in a view. Only this node can withdraw the report, so it has to go on asking.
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
}

// active returns all nodes that get heartbeats.
func (p *heartbeatState) active() []membership.Node {
	return append(slices.Clone(p.targets), p.formerTargets...)
}

// accused reports whether this node itself has reported n as unreachable.
func (p *heartbeatState) accused(n membership.Node) bool {
	return p.view.Reachability().Status(p.self, n) != membership.Reachable
}

// beat returns the nodes to send a heartbeat to now.
func (p *heartbeatState) beat(now time.Time) []membership.Node {
	active := p.active()
	for _, n := range active {
		if !p.accused(n) && !p.fd.Monitoring(n) && !now.Before(p.expected[n]) {
			// Pretend that it has answered once, so that its silence counts from now on. A
			// node that is accused already would seem to be back.
			p.fd.Heartbeat(n, now)
		}
	}
	return active
}

// silent returns the nodes whose last two answers are missing. It is called before each round
// of heartbeats. If that is late, the answers may be waiting to be read.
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

// answers reports whether to answer a heartbeat of n. Nodes that were declared dead get
// no answer, so that they notice.
func (p *heartbeatState) answers(n membership.Node) bool {
	m, ok := p.view.Member(n)
	return !p.view.Buried(n) && (!ok || m.Status != membership.Down)
}

// heard takes n's answer to heartbeat seq and returns the time since its previous answer.
// A duplicate, or an answer older than the newest one, is no sign of life.
func (p *heartbeatState) heard(now time.Time, n membership.Node, seq uint64) time.Duration {
	if !slices.Contains(p.targets, n) && !slices.Contains(p.formerTargets, n) || seq <= p.answered[n] {
		return 0
	}
	p.answered[n] = seq
	return p.fd.Heartbeat(n, now)
}

// reap consults each node's failure detector (phi accrual by default), and returns the nodes to report as unreachable and the nodes to
// report as reachable again.
func (p *heartbeatState) reap(now time.Time) membership.Observed {
	mayReport := p.mayReport(now)
	var out membership.Observed
	for _, n := range p.active() {
		// The last answers to different members are up to Every apart. Once one of them has
		// reported n, the others needn't wait for the rest: each report delays downing.
		ahead := now
		if len(p.view.AccusedBy(n)) > 0 {
			ahead = now.Add(p.cfg.Every)
		}
		switch {
		case mayReport && !p.accused(n) && !p.fd.Available(n, ahead.Add(-p.grace)):
			out.Unreachable = append(out.Unreachable, n)
		case p.accused(n) && p.fd.Monitoring(n) && p.fd.Available(n, ahead): // no grace: the node must really have answered
			out.Reachable = append(out.Reachable, n)
		}
	}
	return out
}

const (
	// maxGrace limits the grace, in acceptable pauses: a silence of four pauses is never
	// excused.
	maxGrace = 3
	// graceDecay sets how fast the grace shrinks: each punctual round removes
	// 1/graceDecay of it. With the defaults, half of the grace is gone after three and a
	// half seconds.
	graceDecay = 50
	// lateFrom is how late a round may be in a healthy process.
	lateFrom = 60 * time.Millisecond
	// pausedFrom is how late a round is if the process was probably paused.
	pausedFrom = 250 * time.Millisecond
)

// mayReport reports whether this node may report others as unreachable in this round, which
// depends on how late the round is. After a pause of this node, the others seem silent
// until they have had time to answer.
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

// suspicions returns what the failure detector makes of the nodes that get heartbeats.
func (p *heartbeatState) suspicions(now time.Time) []Suspicion {
	var all []Suspicion
	for _, n := range p.active() {
		all = append(all, Suspicion{Node: n, Phi: p.fd.Phi(n, now)})
	}
	return all
}

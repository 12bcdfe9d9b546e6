package proof

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip"
)

// Settings configure a [Tally].
type Settings struct {
	Self membership.Node
	// MonitoredBy is the number of monitors of each member.
	MonitoredBy int
	// RepeatEvery is the interval at which this node repeats its [Notice] about a closed lifeline.
	RepeatEvery time.Duration
}

// Input is an event for [Tally.Step]: a [Notice] or one of the types below.
type Input interface{ input() }

type (
	// ViewChanged passes this node's current view to the tally.
	ViewChanged struct{ View membership.View }
	// LifelineEnded reports that this node's lifeline to the member Node has closed unannounced.
	LifelineEnded struct{ Node membership.Node }
	// Downing reports that this node is downing Nodes because they are proven dead. The tally then
	// announces the proof to all members.
	Downing struct{ Nodes []membership.Node }
	// Answered reports that Node has answered the heartbeat of the [Check] with the same Number.
	Answered struct {
		Node   membership.Node
		Number uint64
	}
	// Tick lets the tally repeat its messages. Pass it at the time that [Tally.Next] returns.
	Tick struct{}
)

func (Notice) input()        {}
func (ViewChanged) input()   {}
func (LifelineEnded) input() {}
func (Downing) input()       {}
func (Answered) input()      {}
func (Tick) input()          {}

// Effect is an action that the owner of a [Tally] must carry out.
type Effect interface{ effect() }

type (
	// Send sends a notice to the tally of a member.
	Send struct {
		To     membership.Node
		Notice Notice
	}
	// Proven reports that the process of Node is proven to have exited. The node may already have
	// been removed.
	Proven struct{ Node membership.Node }
	// Check sends a heartbeat to a member that has been reported dead. Pass its answer to the tally
	// as [Answered].
	Check struct {
		Node   membership.Node
		Number uint64
	}
	// Refuted reports that Node has outlived all notices about it, which revokes any [Proven].
	// Reopen is set if this node's own lifeline to it has closed, and must be replaced.
	Refuted struct {
		Node   membership.Node
		Reopen bool
	}
)

func (Send) effect()    {}
func (Proven) effect()  {}
func (Check) effect()   {}
func (Refuted) effect() {}

// Tally collects the monitors' reports of closed lifelines on one node, and decides when a member
// is proven dead. It is not safe for concurrent use.
type Tally struct {
	Settings
	view     membership.View
	subjects []*subject
	repeatAt time.Time
	effects  []Effect
	// serials holds the highest Notice.Serial that has been counted for each lifeline. It outlives
	// a refutation, so that repeated and delayed copies of a refuted notice are ignored.
	serials map[link]uint64
	checks  uint64 // number of the latest Check
}

// link identifies the lifelines from one monitor to one member.
type link struct{ monitor, member membership.Node }

// subject holds the evidence about a member that at least one [Notice] has reported as dead.
type subject struct {
	node membership.Node
	// monitors lists the nodes that monitored the member when it was first reported dead. Nodes
	// that become monitors later never had a lifeline to it, and so can't report it.
	monitors []membership.Node
	noticed  []membership.Node // nodes that have reported a closed lifeline to the member
	proven   bool
	// check is the number of the Check that followed the latest notice. An answer to an earlier
	// one refutes nothing, because the member may have died since.
	check uint64
}

// New returns a tally that has seen no view yet.
func New(s Settings) *Tally { return &Tally{Settings: s, serials: map[link]uint64{}} }

// Step handles one input, and returns the effects to carry out.
func (t *Tally) Step(now time.Time, in Input) []Effect {
	switch in := in.(type) {
	case ViewChanged:
		t.view = in.View
		maps.DeleteFunc(t.serials, func(l link, _ uint64) bool {
			return t.status(l.monitor) == membership.Removed || t.status(l.member) == membership.Removed
		})
	case LifelineEnded:
		t.receive(now, Notice{From: t.Self, Subject: in.Node, Serial: t.serials[link{t.Self, in.Node}] + 1})
		t.repeatAt = now
	case Notice:
		t.receive(now, in)
	case Answered:
		t.refute(in)
	case Downing:
		for _, n := range in.Nodes {
			t.broadcast(Notice{From: t.Self, Subject: n, Proven: true})
		}
	}
	t.conclude()
	t.subjects = slices.DeleteFunc(t.subjects, func(s *subject) bool { return t.status(s.node) == membership.Removed })
	t.repeat(now)
	effects := t.effects
	t.effects = nil
	return effects
}

// Next returns when a [Tick] is due. The zero time means never.
func (t *Tally) Next() time.Time { return t.repeatAt }

// Dead returns the members of the view that are proven dead.
func (t *Tally) Dead() (nodes []membership.Node) {
	for _, s := range t.subjects {
		if s.proven {
			nodes = append(nodes, s.node)
		}
	}
	return nodes
}

func (t *Tally) status(n membership.Node) membership.Status {
	m, _ := t.view.Member(n)
	return m.Status
}

func (t *Tally) receive(now time.Time, m Notice) {
	sender := t.status(m.From)
	if sender == membership.Removed || sender == membership.Down || m.Subject == t.Self || m.Subject == m.From {
		return
	}
	if t.status(m.Subject) == membership.Removed {
		if m.Proven && gossip.StateOf(t.view.State).Buried(m.Subject) { // the gossip about the removal arrived first
			t.effects = append(t.effects, Proven{m.Subject})
		}
		return
	}
	if !m.Proven {
		l := link{m.From, m.Subject}
		if counted, ok := t.serials[l]; ok && m.Serial <= counted {
			return
		}
		t.serials[l] = m.Serial
	}
	s := t.subjectOf(m.Subject)
	t.checks++
	s.check = t.checks
	if t.repeatAt.IsZero() {
		t.repeatAt = now
	}
	switch {
	case m.Proven:
		t.prove(s)
	case !slices.Contains(s.noticed, m.From):
		s.noticed = append(s.noticed, m.From)
	}
}

// refute forgets the notices about a member that has answered a heartbeat sent after all of them.
// Otherwise false notices would add up over months, until they formed a proof.
func (t *Tally) refute(a Answered) {
	i := slices.IndexFunc(t.subjects, func(s *subject) bool { return s.node == a.Node && s.check == a.Number })
	// Downing can't be undone, and other nodes may already have taken over the member's work.
	if i < 0 || t.status(a.Node) == membership.Down {
		return
	}
	t.effects = append(t.effects, Refuted{Node: a.Node, Reopen: slices.Contains(t.subjects[i].noticed, t.Self)})
	t.subjects = slices.Delete(t.subjects, i, i+1)
}

// subjectOf returns the entry that collects the notices about the member n, and creates it if
// necessary.
func (t *Tally) subjectOf(n membership.Node) *subject {
	if i := slices.IndexFunc(t.subjects, func(s *subject) bool { return s.node == n }); i >= 0 {
		return t.subjects[i]
	}
	s := &subject{node: n}
	// Leave out the reachability records, because unreachable members cause additional, temporary
	// monitors.
	ring := membership.Assemble(t.view.Created, t.view.Members())
	for _, m := range t.view.Members() {
		if slices.Contains(gossip.HeartbeatTargets(membership.ViewOf(ring, m.Node), t.MonitoredBy), n) {
			s.monitors = append(s.monitors, m.Node)
		}
	}
	t.subjects = append(t.subjects, s)
	return s
}

// conclude marks members as proven dead. Among the members whose lifelines were reported closed, it
// finds the largest group for which all monitors outside the group have sent such a report. Groups
// are needed because processes that exit together, for example on one machine, can't report each
// other.
func (t *Tally) conclude() {
	group := slices.Clone(t.subjects)
	for {
		i := slices.IndexFunc(group, func(s *subject) bool { return !s.proven && !t.isUnanimous(s, group) })
		if i < 0 {
			break
		}
		group = slices.Delete(group, i, i+1)
	}
	for _, s := range group {
		t.prove(s)
	}
}

// isUnanimous reports whether the member s has at least one active monitor outside group, the
// members that may have died with it, and all those monitors have reported that their lifeline to s
// has closed.
func (t *Tally) isUnanimous(s *subject, group []*subject) bool {
	remaining := 0
	for _, n := range s.monitors {
		status := t.status(n)
		counts := status.IsUp() || status == membership.Leaving
		if !counts || slices.ContainsFunc(group, func(o *subject) bool { return o.node == n }) {
			continue
		}
		if !slices.Contains(s.noticed, n) {
			return false
		}
		remaining++
	}
	return remaining > 0
}

func (t *Tally) prove(s *subject) {
	if !s.proven {
		s.proven = true
		t.effects = append(t.effects, Proven{s.node})
	}
}

// repeat broadcasts this node's reports of closed lifelines, and checks the reported members, if
// the next repetition is due.
func (t *Tally) repeat(now time.Time) {
	if t.repeatAt.IsZero() || now.Before(t.repeatAt) {
		return
	}
	t.repeatAt = time.Time{}
	for _, s := range t.subjects {
		if slices.Contains(s.noticed, t.Self) {
			t.broadcast(Notice{From: t.Self, Subject: s.node, Serial: t.serials[link{t.Self, s.node}]})
		}
		if t.status(s.node) != membership.Down {
			t.effects = append(t.effects, Check{Node: s.node, Number: s.check})
		}
		t.repeatAt = now.Add(t.RepeatEvery)
	}
}

func (t *Tally) broadcast(m Notice) {
	for _, to := range t.view.Members() {
		if to.Node != t.Self && to.Node != m.Subject && to.Status != membership.Down {
			t.effects = append(t.effects, Send{to.Node, m})
		}
	}
}

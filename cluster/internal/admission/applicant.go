package admission

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

const (
	// probeEvery is the minimum time between two probes of one node.
	probeEvery = 250 * time.Millisecond
	// refreshAfter is the age of an answer at which the node is probed again.
	refreshAfter = 2 * time.Second
	// validFor is how long an answer or a roster counts.
	validFor = 5 * time.Second
	// warnAfter is how long the members may take to answer before the applicant logs a warning.
	warnAfter = 1500 * time.Millisecond
	// warnEvery is the minimum time between two warnings.
	warnEvery = 10 * time.Second
	// maxNamed limits the members that an explanation names.
	maxNamed = 5
)

// Input is an event for an [Applicant]: a [Roster], a [ProbeAck], or one of the types below.
type Input interface{ input() }

type (
	// Request says that the membership protocol asks the member To to admit this node.
	Request struct {
		To   membership.Node
		Join membership.Join
	}
	// PlainAck says that a node without a gate has answered a probe.
	PlainAck struct{ From membership.Node }
	// NotConnected says why a connection has failed.
	NotConnected struct{ Addr, Why string }
)

func (Request) input()      {}
func (PlainAck) input()     {}
func (NotConnected) input() {}
func (Roster) input()       {}
func (ProbeAck) input()     {}

// Effect is an action that the owner of an [Applicant] or a [Sponsor] must carry out, in the order returned.
type Effect interface{ effect() }

type (
	// Probe sends a probe to a node.
	Probe struct{ To membership.Node }
	// Send sends a message of this package, or the plain request, to a member.
	Send struct {
		To      membership.Node
		Message any
	}
	// Refer says that all members have answered, and that the next [Request] should go to the member To at once.
	Refer struct{ To membership.Node }
	// Warning is a log message about a problem.
	Warning struct{ Text string }
)

func (Probe) effect()   {}
func (Send) effect()    {}
func (Refer) effect()   {}
func (Warning) effect() {}

// Applicant is a joining node's side of the protocol. The zero Applicant is ready for use.
type Applicant struct {
	now time.Time // of the current step
	out []Effect  // of the current step

	request  Request
	awaits   awaited
	members  []membership.Node // of the latest roster
	rosterAt time.Time
	peers    map[membership.Node]peer

	since    time.Time // of the first roster
	warning  string    // the latest that was logged
	warnedAt time.Time
}

// awaited says whose answers the applicant needs for its next step.
type awaited uint8

const (
	awaitsNobody  awaited = iota
	awaitsTarget          // the answer shows whether the target of the request has a gate
	awaitsMembers         // of the latest roster
)

// peer is the state of a node that the applicant probes.
type peer struct {
	probed, answered time.Time
	hasGate          bool
	failure          string // why the latest connection has failed
}

// Step handles one input and returns the effects to carry out.
func (a *Applicant) Step(now time.Time, in Input) []Effect {
	a.now, a.out = now, nil
	switch in := in.(type) {
	case Request:
		a.request, a.awaits = in, awaitsTarget
		a.forgetFormerPeers()
		a.probe(in.To)
		a.warn()
	case Roster:
		a.receiveRoster(in)
	case ProbeAck:
		a.answered(in.From, true)
	case PlainAck:
		a.answered(in.From, false)
	case NotConnected:
		a.notConnected(in)
	}
	a.advance()
	return a.out
}

func (a *Applicant) receiveRoster(m Roster) {
	if m.From != a.request.To || len(m.Members) == 0 {
		return
	}
	if a.since.IsZero() {
		a.since = a.now
	}
	a.members, a.rosterAt, a.awaits = m.Members, a.now, awaitsMembers
	for _, n := range slices.Concat(m.Members, m.Applicants) {
		a.probe(n)
	}
}

func (a *Applicant) probe(n membership.Node) {
	p := a.peers[n]
	if a.now.Before(p.probed.Add(probeEvery)) || a.now.Before(p.answered.Add(refreshAfter)) {
		return
	}
	if a.peers == nil {
		a.peers = map[membership.Node]peer{}
	}
	p.probed = a.now
	a.peers[n] = p
	a.out = append(a.out, Probe{n})
}

func (a *Applicant) answered(n membership.Node, hasGate bool) {
	if p, ok := a.peers[n]; ok {
		a.peers[n] = peer{probed: p.probed, answered: a.now, hasGate: hasGate}
	}
}

func (a *Applicant) notConnected(in NotConnected) {
	for _, n := range a.members {
		if p, ok := a.peers[n]; ok && n.Addr == in.Addr {
			p.failure = in.Why
			a.peers[n] = p
		}
	}
}

// forgetFormerPeers bounds the memory of an applicant that waits while members come and go.
func (a *Applicant) forgetFormerPeers() {
	maps.DeleteFunc(a.peers, func(_ membership.Node, p peer) bool { return a.now.Sub(p.probed) > time.Minute })
}

// isSilent reports whether n has no answer that counts.
func (a *Applicant) isSilent(n membership.Node) bool {
	return !a.now.Before(a.peers[n].answered.Add(validFor))
}

// advance takes the next step once the awaited nodes have answered.
func (a *Applicant) advance() {
	switch {
	case a.awaits == awaitsTarget && !a.isSilent(a.request.To):
		a.awaits = awaitsNobody
		a.out = append(a.out, Send{a.request.To, a.application()})
	case a.awaits == awaitsMembers && !slices.ContainsFunc(a.members, a.isSilent):
		a.awaits = awaitsNobody
		a.out = append(a.out, Refer{a.oldestGate()})
	}
}

// application returns the request in the form that its target understands.
func (a *Applicant) application() any {
	if !a.peers[a.request.To].hasGate {
		return a.request.Join
	}
	m := Application{Join: a.request.Join}
	for _, n := range slices.SortedFunc(maps.Keys(a.peers), membership.Node.Compare) {
		if !a.isSilent(n) {
			m.Reached = append(m.Reached, n.UID)
		}
	}
	return m
}

func (a *Applicant) oldestGate() membership.Node {
	for _, n := range a.members {
		if a.peers[n].hasGate {
			return n
		}
	}
	return a.request.To
}

// Obstacle returns which members keep this node out of the cluster, and the fix, or "" if no member does.
func (a *Applicant) Obstacle(now time.Time) string {
	if !now.Before(a.rosterAt.Add(validFor)) {
		return ""
	}
	var silent []string
	for _, n := range a.members {
		if a.isSilent(n) {
			silent = append(silent, n.Addr+" "+cmp.Or(a.peers[n].failure, "doesn't answer"))
		}
	}
	if len(silent) == 0 {
		return ""
	}
	return "a node is admitted once it has exchanged heartbeats with every reachable member, but " + strings.Join(abridged(silent), ", ") + "; " + fix
}

const fix = "check that firewalls and routes allow connections in both directions between the joining node and the advertised address of each member"

// abridged returns the first entries of a list of members.
func abridged(members []string) []string {
	if more := len(members) - maxNamed; more > 0 {
		return append(members[:maxNamed:maxNamed], fmt.Sprintf("and so on for %d more members", more))
	}
	return members
}

// warn logs a lasting obstacle, and each later change of it.
func (a *Applicant) warn() {
	obstacle := a.Obstacle(a.now)
	if obstacle == "" || obstacle == a.warning || a.now.Before(a.since.Add(warnAfter)) || a.now.Before(a.warnedAt.Add(warnEvery)) {
		return
	}
	a.warning, a.warnedAt = obstacle, a.now
	a.out = append(a.out, Warning{"this node can't join yet: " + obstacle})
}

package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// Times and limits of [Replicas].
const (
	// startGrace is how long a member may take to start the data after it is up.
	startGrace = 1500 * time.Millisecond
	// probeEvery is the time between two probes of an unconfirmed member.
	probeEvery = 300 * time.Millisecond
	// recheckEvery is the time between two probes of an absent member, and between two greetings of a node
	// that doesn't return them.
	recheckEvery = 5 * time.Second
	// maxHeld is how many messages wait for an unconfirmed member.
	maxHeld = 256
)

// Replicas finds out which members run the data. A member counts as a replica until it has itself said
// that it has no replicator: silence never shrinks a quorum. Once it is known to run the data, it counts for
// as long as it is a member.
//
// A node that starts the data late probes and greets all members. If it can't reach a node that takes it for
// absent, that node hears of it from the others. Like [Core], Replicas is a value without clock or network.
type Replicas struct {
	settings    uint64
	members     []*candidate // sorted
	unconfirmed int          // how many aren't present
	changed     bool         // see TakeChange
	settled     bool         // see Settled
	late        bool         // an absent member has turned out to be present, and the others must hear of it
	recheck     time.Time    // when the next peer is asked for its replicas
	turn        int          // which one that is
}

// Candidate is another member that has the role.
type Candidate struct {
	Node membership.Node
	// Up says that it is up, or was.
	Up bool
	// Local says that it belongs to this node's zone.
	Local bool
	// Probe says that this node must know whether it runs the data. Others are only probed when there is a
	// message for them, because few nodes of a zone talk to other zones.
	Probe bool
}

type presence uint8

const (
	unconfirmed presence = iota
	present
	absent
)

type candidate struct {
	Candidate
	presence   presence
	upSince    time.Time
	probing    bool      // a probe is in flight
	probed     time.Time // when the last one was sent
	held       []Message // until it is confirmed
	greeted    time.Time // when it was last sent a Hello
	hello      bool      // it has sent a Hello
	settings   uint64    // from the Hello
	reconciles bool      // from the Hello
}

// NewReplicas returns the Replicas of a node. settings is a digest of its settings, see [Hello].
func NewReplicas(settings uint64) *Replicas { return &Replicas{settings: settings} }

func (r *Replicas) find(n membership.Node) *candidate {
	at, ok := slices.BinarySearchFunc(r.members, n, func(c *candidate, n membership.Node) int { return c.Node.Compare(n) })
	if !ok {
		return nil
	}
	return r.members[at]
}

// SetCandidates sets the members.
func (r *Replicas) SetCandidates(now time.Time, all []Candidate) {
	members := make([]*candidate, len(all))
	r.unconfirmed, r.settled = 0, false
	for i, m := range all {
		c := cmp.Or(r.find(m.Node), &candidate{})
		if m.Up && !c.Up {
			c.upSince = now
		}
		c.Candidate, members[i] = m, c
		if c.presence != present {
			r.unconfirmed++
		}
	}
	slices.SortFunc(members, func(a, b *candidate) int { return a.Node.Compare(b.Node) })
	r.members = members
}

// IsAbsent reports whether a member doesn't run the data.
func (r *Replicas) IsAbsent(n membership.Node) bool {
	c := r.find(n)
	return c != nil && c.presence == absent
}

// Describe fills in what Replicas knows about the members.
func (r *Replicas) Describe(m *Members) {
	for _, c := range r.members {
		switch {
		case c.presence == absent:
			m.Absent = append(m.Absent, c.Node)
		case c.hello:
			m.Greeted = append(m.Greeted, c.Node)
			if c.reconciles {
				m.Reconciling = append(m.Reconciling, c.Node)
			}
			m.SettingsDiffer = m.SettingsDiffer || c.settings != r.settings
		case c.Probe || c.presence == present:
			m.SettingsUnknown = true
		}
	}
}

// TakeChange reports whether the result of Describe has changed since the last call.
func (r *Replicas) TakeChange() (changed bool) {
	changed, r.changed = r.changed, false
	return changed
}

// Hold keeps the messages to unconfirmed members until they are confirmed, and returns the others. A node
// that doesn't run the data would log each message as an error.
func (r *Replicas) Hold(sends []Send) []Send {
	if r.unconfirmed == 0 {
		return sends
	}
	return slices.DeleteFunc(sends, func(s Send) bool {
		c := r.find(s.To)
		if c != nil && c.presence == unconfirmed && len(c.held) < maxHeld {
			c.held = append(c.held, s.Msg)
		}
		return c != nil && c.presence != present
	})
}

// Due returns the members to probe now, and sends the greetings that are due. Answer each probe with Probed.
func (r *Replicas) Due(now time.Time, out *Output) (probes []membership.Node) {
	var peers []*candidate
	anyAbsent := false
	r.settled = true
	for _, c := range r.members {
		r.settled = r.settled && c.presence == present && c.hello
		every := probeEvery
		switch c.presence {
		case present:
			if c.Local && c.hello {
				peers = append(peers, c)
			}
			if c.Local && c.hello && r.late || !c.hello && now.Sub(c.greeted) >= recheckEvery {
				r.greet(now, c, !c.hello, out)
			}
			continue
		case absent:
			every, anyAbsent = recheckEvery, anyAbsent || c.Local
		}
		if !c.probing && (c.Probe || len(c.held) > 0 || c.presence == absent) && now.Sub(c.probed) >= every {
			c.probing, c.probed = true, now
			probes = append(probes, c.Node)
		}
	}
	r.late = false
	if anyAbsent && len(peers) > 0 && !now.Before(r.recheck) {
		r.recheck, r.turn = now.Add(recheckEvery), r.turn+1
		r.greet(now, peers[r.turn%len(peers)], true, out)
	}
	return probes
}

// Settled reports whether Due has nothing to do until the members change.
func (r *Replicas) Settled() bool { return r.settled }

// ForgetProbes says that the probes in flight will have no result.
func (r *Replicas) ForgetProbes() {
	for _, c := range r.members {
		c.probing = false
	}
}

// Probe is the result of a probe.
type Probe uint8

// The results.
const (
	NoAnswer Probe = iota
	Running
	NotRunning
)

// Probed takes the result of a probe.
func (r *Replicas) Probed(now time.Time, n membership.Node, result Probe, out *Output) {
	c := r.find(n)
	if c == nil {
		return
	}
	c.probing = false
	switch {
	case result == Running:
		r.confirm(now, c, out)
	case result == NotRunning && c.presence == unconfirmed && c.Up && c.probed.Sub(c.upSince) >= startGrace:
		c.presence, c.held, r.changed = absent, nil, true
	}
}

// Heard takes the messages of another replicator.
func (r *Replicas) Heard(now time.Time, from membership.Node, msgs []Message, out *Output) {
	for _, msg := range msgs {
		if m, ok := msg.(Changes); ok && m.Hello != nil {
			r.greetedBy(now, from, m.Hello, out)
		}
	}
	if r.unconfirmed > 0 {
		if c := r.find(from); c != nil {
			r.confirm(now, c, out)
		}
	}
}

func (r *Replicas) greetedBy(now time.Time, from membership.Node, m *Hello, out *Output) {
	c := r.find(from)
	if c == nil {
		return
	}
	r.changed = r.changed || !c.hello
	c.hello, c.settings, c.reconciles = true, m.Settings, m.Reconciles
	if !r.confirm(now, c, out) && m.Ask {
		r.greet(now, c, false, out)
	}
	for _, o := range r.members {
		if o.Local && o.presence == absent && slices.Contains(m.Replicas, crdt.Replica(o.Node.UID)) {
			r.confirm(now, o, out)
		}
	}
}

// confirm notes that a member runs the data. If that is new, it greets the member and returns true.
func (r *Replicas) confirm(now time.Time, c *candidate, out *Output) bool {
	if c.presence == present {
		return false
	}
	r.late = r.late || c.Local && c.presence == absent
	c.presence, r.changed = present, true
	r.unconfirmed--
	r.greet(now, c, !c.hello, out)
	for _, msg := range c.held {
		out.send(c.Node, msg)
	}
	c.held = nil
	return true
}

func (r *Replicas) greet(now time.Time, to *candidate, ask bool, out *Output) {
	hello := &Hello{Settings: r.settings, Ask: ask, Reconciles: true}
	for _, c := range r.members {
		if to.Local && c.Local && c.presence == present {
			hello.Replicas = append(hello.Replicas, crdt.Replica(c.Node.UID))
		}
	}
	to.greeted = now
	out.send(to.Node, Changes{Hello: hello})
}

package backup

import (
	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Two kinds of host wait for copies that travel between others: a new one, before it is ready, and a leaving
// one. Both keep asking the other hosts for reports.

// The limits of a new host's wait, in ticks.
const (
	stallMax = 4 * 30      // without progress; it is longer than a failover
	waitMax  = 4 * 30 * 60 // in all; it is long, because giving up while copies still arrive can lose states
)

// report describes the progress of one host's copies, for a host that waits for them.
type report struct {
	// view identifies the members that the host knows. Two hosts may disagree about a crash for a moment, and
	// the report of the one that hasn't noticed it must not count.
	view     uint64
	pending  uint32 // the number of shards whose new copies it awaits
	received uint64 // see [Tick]
}

// message and reportIn use the fields that every message has, so that release 0.11 can read a report.
func (r report) message() Message {
	return Message{Kind: Here, Shard: r.pending, Term: Term{Round: r.view}, Seq: r.received}
}

func reportIn(m *Message) report {
	return report{view: m.Term.Round, pending: m.Shard, received: m.Seq}
}

// viewOf returns a hash of the members that may have shards or copies, whatever their order.
func viewOf(members Members) (view uint64) {
	for _, m := range members {
		if hasBeenUp(m) && m.Status != membership.Down && m.Status != membership.Removed {
			view += xxhash.Sum64String(m.Addr) ^ m.UID
		}
	}
	return view
}

func (n *Node) sendReport(to membership.Node) {
	n.send(to, report{n.view, n.pendingShards(), n.received}.message())
}

// pendingShards counts the shards of which this host has states that are to get a new copy. Changes on their
// way to a holder don't count, because a busy shard always has some. Nor do shards for which no host has room.
func (n *Node) pendingShards() (count uint32) {
	if n.isMixed() {
		return 0
	}
	for _, o := range n.ownerOrder {
		if o.phase < replaced && !o.refused && (o.phase < steady || o.full && len(o.hosts) > 0) {
			count++
		}
	}
	for _, s := range n.slotOrder {
		// The owner is gone, or its successor has yet to make a copy.
		if s.states != nil && s.claimant != n.self && (!n.mayAnswer(s.claimant) || s.term.Epoch != s.fence) {
			count++
		}
	}
	return count
}

func (p *peer) noteReport(r report) {
	if p.report == (report{}) {
		p.receivedBefore = r.received
	}
	r.received = max(r.received, p.report.received) // reports may overtake each other
	p.report = r
	if r.pending == 0 {
		p.coveredIn = r.view
	}
}

// Received returns how many bytes of copies this host has received, and the others since their first reports.
// It only follows the others while this host is new or leaving.
func (n *Node) Received() uint64 {
	sum := n.received
	for _, p := range n.peers {
		sum += p.report.received - p.receivedBefore
	}
	return sum
}

// Wait describes what a new host is waiting for.
type Wait struct {
	// Copies is the number of copies that the hosts await. Several hosts may await the same one.
	Copies int
	// Unheard lists the hosts that haven't reported under the current membership.
	Unheard []string
	// Received is the number of bytes of copies that the hosts have received during the wait.
	Received uint64
}

// arrival is the state of a new host's wait.
type arrival struct {
	isUp, isOver bool
	age, stalled int // ticks since the host became Up, and since the last progress
	// The wait makes progress when the view or the received bytes change, or fewer shards are pending than ever
	// in this view.
	view, received uint64
	fewest         int
}

// Awaited returns what this host waits for before it is ready. Once isWaiting has been false, it stays so.
func (n *Node) Awaited() (w Wait, isWaiting bool) {
	if n.arrival.isOver {
		return Wait{}, false
	}
	w = Wait{Copies: int(n.pendingShards()), Received: n.Received()}
	for _, p := range n.peers {
		switch {
		case !p.owesReport(n.view):
		case p.report.view == n.view:
			w.Copies += int(p.report.pending)
		default:
			w.Unheard = append(w.Unheard, p.Addr)
		}
	}
	return w, true
}

// owesReport reports whether p may have states, and has yet to say that they have their copies.
func (p *peer) owesReport(view uint64) bool {
	if p.isGone() || !p.wasUp {
		return false
	}
	makesNoReports := p.wasHeard && !p.extended
	return p.support == Absent && !p.wasAbsent || p.support == With && !makesNoReports && p.coveredIn != view
}

// reviewArrival ends the wait if nothing is missing any more.
func (n *Node) reviewArrival() {
	if w, isWaiting := n.Awaited(); isWaiting && n.arrival.isUp {
		n.arrival.isOver = w.Copies == 0 && len(w.Unheard) == 0
	}
}

// tickArrival ends the wait if it has stalled or lasted too long, so that no update stalls for ever.
func (n *Node) tickArrival() {
	a := &n.arrival
	w, isWaiting := n.Awaited()
	if !isWaiting || !a.isUp {
		return
	}
	a.age++
	a.stalled++
	if missing := w.Copies + len(w.Unheard); a.view != n.view || a.received != w.Received || missing < a.fewest {
		a.view, a.received, a.fewest, a.stalled = n.view, w.Received, missing, 0
	}
	if a.stalled >= stallMax || a.age >= waitMax {
		a.isOver = true
		n.do(Effect{Action: GaveUp})
	}
}

package simtest

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Downed checks processes that others have declared dead:
//
//	SB-5  a process that others have declared dead knows that it is out before
//	      the removal margin is over, after which they start its singletons and
//	      shards elsewhere
//
// A process that doesn't know yet that it is Up runs none. A process that was paused
// meanwhile is excused. The process that declared the other dead must still
// be running and in the cluster when the time is up: one that goes down itself starts nothing.
// Nor does one that hasn't removed the other yet, so the check waits for that.
//
// Every world with a node that is [Clustered] is checked, see [World.Members].
type Downed struct {
	w        *World
	known    map[condemnation]bool
	due      []sentence // ordered by time
	expired  []sentence // their time is up; they wait for the removal of their victim
	declared int
	err      error
}

// condemnation says that a process considers an incarnation dead.
type condemnation struct {
	by   *process
	dead membership.Node
}

// sentence is a condemnation, with the time when it was made and the time by which its
// victim must know.
type sentence struct {
	condemnation
	from, until time.Duration
}

func newDowned(w *World) *Downed { return &Downed{w: w, known: map[condemnation]bool{}} }

// Name implements Checker.
func (d *Downed) Name() string { return "SB" }

// Declared returns how many times a living process was declared dead.
func (d *Downed) Declared() int { return d.declared }

// saw handles a new view of a process; before has the statuses of the members in its
// previous views.
func (d *Downed) saw(p *process, before map[membership.Node]membership.Status, v membership.View) {
	for _, m := range v.Members() {
		if m.Status == membership.Down {
			d.declare(p, m.Node)
		}
	}
	for n, s := range before { //det:ok verdicts of one instant are judged at one instant
		if _, member := v.Member(n); !member && s != membership.Exiting && s != membership.Down {
			d.declare(p, n)
		}
	}
}

func (d *Downed) declare(p *process, n membership.Node) {
	v := condemnation{p, n}
	victim := d.w.processOf(n)
	if d.known[v] || victim == p || !d.w.Members().wasUp(victim) {
		return
	}
	d.known[v] = true
	d.declared++
	margin := marginDefault
	if p.cluster != nil {
		margin, d.err = p.cluster.RemovalMargin(0)
	}
	d.due = append(d.due, sentence{v, d.w.Elapsed(), d.w.Elapsed() + margin})
}

// processOf returns the process that is this incarnation, or nil if it is dead.
func (w *World) processOf(n membership.Node) *process {
	for _, o := range w.nodes {
		if o.proc != nil && o.addr == n.Addr && o.proc.uid == n.UID {
			return o.proc
		}
	}
	return nil
}

// Check implements Checker.
func (d *Downed) Check(w *World) error {
	if len(d.due)+len(d.expired) == 0 {
		return d.err
	}
	for s := range overdue(&d.due, w.Elapsed()) {
		d.expired = append(d.expired, s)
	}
	d.expired = slices.DeleteFunc(d.expired, d.judge)
	return d.err
}

// overdue removes the sentences whose time is over, and yields them.
func overdue(queue *[]sentence, now time.Duration) iter.Seq[sentence] {
	return func(yield func(sentence) bool) {
		for len(*queue) > 0 && (*queue)[0].until < now {
			s := (*queue)[0]
			*queue = (*queue)[1:]
			if !yield(s) {
				return
			}
		}
	}
}

// judge checks that the victim knows by now, and reports whether that settles the sentence.
func (d *Downed) judge(s sentence) bool {
	w, victim := d.w, d.w.processOf(s.dead)
	if d.err != nil || victim == nil || w.Members().out(victim) || s.by.dead || w.Members().out(s.by) || w.hidden(victim, s.from) || w.hidden(s.by, s.from) {
		return true
	}
	if _, member := w.Members().views[s.by].view.Member(s.dead); member {
		return false
	}
	d.err = fmt.Errorf("SB-5: %s declared %v dead at %v, which doesn't know so %v later, when what ran on it is started elsewhere",
		s.by.node.name, s.dead, s.from, w.Elapsed()-s.from)
	return true
}

// marginDefault is the margin for a process without a cluster, as in tests of the oracle.
const marginDefault = 2750 * time.Millisecond

// hidden reports whether a pause since from, or shortly before it, hid events from the
// process.
func (w *World) hidden(p *process, from time.Duration) bool {
	return p.paused || p.woke > 0 && p.woke+hiddenFor > from
}

// hiddenFor is how long a process may take to catch up after a pause. In the worst case
// it is cut off at that moment, and first has to find out which nodes it can reach.
const hiddenFor = 15 * time.Second

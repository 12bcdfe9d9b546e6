package simtest

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// downedChecker is a [Checker] for processes that are downed while they are still running:
//
//	SB-5  a process that others have declared dead learns that it is no longer a
//	      member before the removal margin has passed, after which the others
//	      start its singletons and shards elsewhere
//	SB-7  if a process is still paused at that time, none of its entities and
//	      singletons starts, or begins to handle a message or a result, afterwards
//
// The check of SB-5 waits until the process that declared the other one dead has also removed it, because
// no replacements are started before then. It is skipped in these cases:
//
//   - The downed process never saw itself as Up, and so runs no singletons or shards.
//   - Either process was paused.
//   - The declaring process is no longer a running member, and so starts no replacements.
//
// Both checks are active in every world that has a [Clustered] node; see [World.Members].
type downedChecker struct {
	w     *World
	known map[downDeclaration]bool
	// due lists the processes that were downed while running, and still have time to learn of it
	// (one removal margin from the downing), oldest first.
	due []downDeadline
	// expired lists the processes that were downed more than one removal margin ago. Each is
	// checked for having learned of its downing once the process that declared it dead has removed
	// it from the cluster.
	expired  []downDeadline
	replaced map[*process]replacement
	err      error
}

// downDeclaration records that one process regards an incarnation of another node as dead.
type downDeclaration struct {
	by   *process
	dead membership.Node
}

// downDeadline records when a running process was declared dead (from), and the time by which it must
// have learned that it is no longer a member (until).
type downDeadline struct {
	downDeclaration
	from, until time.Duration
}

func newDownedChecker(w *World) *downedChecker {
	return &downedChecker{w: w, known: map[downDeclaration]bool{}, replaced: map[*process]replacement{}}
}

// Name implements Checker.
func (d *downedChecker) Name() string { return "SB" }

// saw records the members that p regards as dead in its new view v: those that are Down, and those
// that were removed without p having seen them Exiting or Down. before holds each member's last
// status in the earlier views of p.
func (d *downedChecker) saw(p *process, before map[membership.Node]membership.Status, v membership.View) {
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

func (d *downedChecker) declare(p *process, n membership.Node) {
	v := downDeclaration{p, n}
	victim := d.w.processOf(n)
	if d.known[v] || victim == p || !d.w.Members().wasUp(victim) {
		return
	}
	d.known[v] = true
	margin := marginDefault
	if p.cluster != nil {
		margin, d.err = p.cluster.RemovalMargin(0)
	}
	d.due = append(d.due, downDeadline{v, d.w.Elapsed(), d.w.Elapsed() + margin})
}

// processOf returns the running process with the address and UID of n, or nil if there is none.
func (w *World) processOf(n membership.Node) *process {
	for _, o := range w.nodes {
		if o.proc != nil && o.addr == n.Addr && o.proc.uid == n.UID {
			return o.proc
		}
	}
	return nil
}

// Check implements Checker.
func (d *downedChecker) Check(w *World) error {
	if len(d.due)+len(d.expired) == 0 {
		return d.err
	}
	for s := range overdue(&d.due, w.Elapsed()) {
		d.expired = append(d.expired, s)
	}
	d.expired = slices.DeleteFunc(d.expired, d.judge)
	return d.err
}

// overdue removes the entries whose deadline is before now from the front of queue, and yields
// them.
func overdue(queue *[]downDeadline, now time.Duration) iter.Seq[downDeadline] {
	return func(yield func(downDeadline) bool) {
		for len(*queue) > 0 && (*queue)[0].until < now {
			s := (*queue)[0]
			*queue = (*queue)[1:]
			if !yield(s) {
				return
			}
		}
	}
}

// judge checks that a downed node has noticed its downing in time. It is called after the deadline
// s, and sets d.err if the downed node, s.dead, still considers itself a member. It returns false
// if the check must be repeated later, because s.by, the process that downed the node, hasn't
// removed it from its view yet.
func (d *downedChecker) judge(s downDeadline) bool {
	w, victim := d.w, d.w.processOf(s.dead)
	if d.err != nil || victim == nil || w.Members().out(victim) || s.by.dead || w.Members().out(s.by) || w.missedByPause(s.by, s.from) {
		return true
	}
	if _, member := w.Members().views[s.by].view.Member(s.dead); member {
		return false
	}
	if victim.isPaused() {
		d.noteReplaced(victim, s)
	}
	if w.missedByPause(victim, s.from) {
		return true
	}
	d.err = fmt.Errorf("SB-5: %s declared %v dead at %v, which doesn't know so %v later, when what ran on it is started elsewhere",
		s.by.node.name, s.dead, s.from, w.Elapsed()-s.from)
	return true
}

// marginDefault is the removal margin assumed for a process without a cluster.Cluster, as in the
// checker's own tests.
const marginDefault = 2750 * time.Millisecond

// missedByPause reports whether p may have missed events at or after the time from because of a
// pause: p is still paused, or resumed later than from minus catchUpAfterPause.
func (w *World) missedByPause(p *process, from time.Duration) bool {
	return p.isPaused() || p.woke > 0 && p.woke+catchUpAfterPause > from
}

// catchUpAfterPause is how long a process may take to catch up after a pause. In the worst case
// it is cut off at that moment, and first has to find out which nodes it can reach.
const catchUpAfterPause = 15 * time.Second

package simtest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
)

// quietFor is how long a process or a link must have been free of faults to count as healthy. It covers
// the detection of a fault, the longest wait for a decision, and the recovery of a connection.
const quietFor = 30 * time.Second

// Availability measures how much the injected faults disrupted the simulated service. A test with
// several seeds logs the totals.
type Availability struct {
	// HealthyStopped counts the processes that were downed although, for 30 s, they weren't paused and
	// had working links to a majority of their cluster.
	HealthyStopped int
	// Requests counts the attempts of [Call], and Answered those that returned no error.
	Requests, Answered int
}

// String returns the figures in words.
func (a Availability) String() string {
	text := fmt.Sprintf("%d healthy nodes stopped", a.HealthyStopped)
	if a.Requests > 0 {
		text += fmt.Sprintf("; %.1f %% of %d requests answered", 100*float64(a.Answered)/float64(a.Requests), a.Requests)
	}
	return text
}

// Availability returns the world's availability counters so far.
func (w *World) Availability() Availability { return w.availability }

// RequireMajority makes the world check one more invariant, for processes that start afterwards:
//
//	SB-6  no process downs all members while a majority of its cluster has been
//	      fully connected, and free of faults, for 30 s
//
// The invariant holds for [downing.KeepMajority] without a role, with the default timing and
// failure detector.
func (w *World) RequireMajority() {
	w.majority = &majority{}
	w.Watch(w.majority)
}

// majority checks invariant SB-6: no process downs all members while a healthy majority exists. See
// [World.RequireMajority].
type majority struct{ err error }

func (m *majority) Name() string       { return "SB" }
func (m *majority) Check(*World) error { return m.err }

// follow subscribes the checker to the downing decisions of p.
func (m *majority) follow(p *process) error {
	return actor.Subscribe[downing.Decision](p.sys, p.sys.NewRef("/simtest/decisions", decisions{m, p}))
}

// decisions receives the downing decisions of one process, and checks them against the invariant of
// [World.RequireMajority].
type decisions struct {
	*majority
	p *process
}

func (d decisions) Deliver(event any, _ actor.PID) error {
	w, v := d.p.w, d.p.cluster.State()
	decision, _ := event.(downing.Decision)
	if d.err != nil || decision.Verdict != downing.DownAll || !w.quiet(d.p) { // after a pause, a view is out of date
		return nil
	}
	if group := w.connected(nil, w.healthyMembers(v), len(v.Members())/2+1); group != nil {
		d.err = violation([]string{"membership."}, "SB-6: %s decides %q, although %s have been connected throughout",
			d.p.node.name, decision, list(group, func(p *process) string { return p.node.name + " " }))
	}
	return nil
}

// noteEnd is called when p ceases to be a cluster member. It increments Availability.HealthyStopped
// if p was downed or evicted although it was healthy and connected to a majority.
func (w *World) noteEnd(p *process) {
	seen := w.Members().views[p]
	if err := p.cluster.Err(); seen == nil || !w.quiet(p) || !errors.Is(err, cluster.ErrDowned) && !errors.Is(err, cluster.ErrEvicted) {
		return
	}
	linked := 0
	for _, m := range seen.view.Members() {
		// A member that stops with this process counts, even if it has exited a moment earlier.
		if at := slices.IndexFunc(w.nodes, func(n *Node) bool { return n.addr == m.Addr }); at >= 0 {
			if n := w.nodes[at]; w.isQuiet(n.crashed) && (n.proc == nil || w.quiet(n.proc)) && w.linked(p.node, n) {
				linked++
			}
		}
	}
	if 2*linked > len(seen.view.Members()) {
		w.availability.HealthyStopped++
	}
}

// healthyMembers returns the running processes that are Up in v, haven't been paused recently, and
// still consider themselves members.
func (w *World) healthyMembers(v membership.View) (healthy []*process) {
	for _, m := range v.Members() {
		if p := w.processOf(m.Node); m.Status == membership.Up && p != nil && w.quiet(p) && !w.Members().out(p) {
			healthy = append(healthy, p)
		}
	}
	return healthy
}

// connected adds candidates to group until it has size processes, all connected to each other by
// links without recent faults. It returns that group, or nil if there is none.
func (w *World) connected(group, candidates []*process, size int) []*process {
	if len(group) >= size {
		return group
	}
	for i, p := range candidates {
		rest := slices.DeleteFunc(slices.Clone(candidates[i+1:]), func(o *process) bool { return !w.linked(p.node, o.node) })
		if len(group)+1+len(rest) >= size {
			if found := w.connected(append(slices.Clone(group), p), rest, size); found != nil {
				return found
			}
		}
	}
	return nil
}

// isQuiet reports whether a fault that ended at the virtual time ended is more than quietFor in the
// past. It also returns true for 0, which means that there was no fault.
func (w *World) isQuiet(ended time.Duration) bool { return ended == 0 || w.Elapsed()-ended > quietFor }

func (w *World) quiet(p *process) bool { return !p.isPaused() && w.isQuiet(p.woke) }

// linked reports whether the links between a and b, in both directions, have been free of faults
// for at least quietFor.
func (w *World) linked(a, b *Node) bool {
	works := func(l *link) bool { return l.cuts == 0 && !l.refuses() && w.isQuiet(l.disturbed) }
	return works(w.net.link(a, b)) && works(w.net.link(b, a))
}

// disturb records that l has a fault that lasts for d from now, so that the availability checks
// don't treat the link as healthy.
func (w *World) disturb(l *link, d time.Duration) { l.disturbed = max(l.disturbed, w.Elapsed()+d, 1) }

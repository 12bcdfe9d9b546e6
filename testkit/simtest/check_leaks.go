package simtest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/remote"
)

// Resources counts the resources that a simulated process holds. The counts are used to detect
// leaks once the process is idle.
type Resources struct {
	// Names is the number of temporary names under which pending asks can receive replies from
	// other nodes.
	Names int
	// Reserved is the memory for incoming large messages, in bytes. Waiting counts the
	// messages that wait for memory.
	Reserved, Waiting int
	// Timers counts running timers, Descriptors open ends of connections, and Blocked
	// functions that wait for a latch.
	Timers, Descriptors, Blocked int
	// Actors is the number of running actors, and Peers the number of known remote nodes. They
	// determine how many timers and connections an idle process may keep.
	Actors, Peers int
}

// Limits of the leak check. An idle process may keep minTimers timers for the runtime, plus one for
// each actor and peer. It may keep connsPerPeer connections for each peer, which allows for some
// half-open ones. A real leak soon exceeds these limits.
const (
	minTimers    = 20
	connsPerPeer = 12
)

// Uses registers r as the remoting layer of the node's current process, so that [Node.Resources]
// can include its counters. A [Clustered] node does this automatically.
func (n *Node) Uses(r *remote.Remote) { n.running().remote = r }

// Resources returns the resources that the node's current process holds.
func (n *Node) Resources() Resources {
	p := n.running()
	h := Resources{Blocked: len(p.suspended)}
	if p.sys != nil {
		h.Names = access.System(p.sys).Stats.TempNames()
		for range p.sys.Tree() {
			h.Actors++
		}
	}
	if p.remote != nil {
		s := p.remote.Stats()
		h.Reserved, h.Waiting, h.Peers = s.LargeReserved, s.LargeWaiting, s.Peers
	}
	for _, e := range n.w.queue.events {
		if e.proc == p && e.kind == kindTimer && !e.done {
			h.Timers++
		}
	}
	for _, c := range n.w.net.conns {
		for _, e := range c.ends {
			if e.p == p && !e.gone {
				h.Descriptors++
			}
		}
	}
	return h
}

// excess describes the first count in h that exceeds the limit for an idle process of n. It returns
// "" if all counts are within their limits.
func (h Resources) excess(n *Node) string {
	// Extra connections per peer, in both directions.
	further := 2 * max(n.running().config.Remote.Connections-1, 0)
	switch {
	case h.Names > 0:
		return fmt.Sprintf("%d names of asks", h.Names)
	case h.Reserved > 0 || h.Waiting > 0:
		return fmt.Sprintf("%d bytes for large messages, %d wait for some", h.Reserved, h.Waiting)
	case h.Blocked > 0:
		return fmt.Sprintf("%d functions that wait", h.Blocked)
	case h.Descriptors > (connsPerPeer+further)*max(h.Peers, 1):
		return fmt.Sprintf("%d descriptors for %d peers", h.Descriptors, h.Peers)
	case h.Timers > minTimers+h.Actors+h.Peers:
		return fmt.Sprintf("%d timers with %d actors and %d connections", h.Timers, h.Actors, h.Descriptors)
	}
	return ""
}

// AtRest returns a condition that holds when the given nodes have released the resources of their
// past work: temporary names of asks, memory for large messages, blocked functions, and all but a
// few timers and connections. [Run] checks it at the end of every seed.
func (w *World) AtRest(nodes ...*Node) Cond {
	return func() string {
		for _, n := range nodes {
			if !n.Alive() {
				return fmt.Sprintf("%v has no process", n)
			}
			if excess := n.Resources().excess(n); excess != "" {
				return fmt.Sprintf("%v holds %s: %+v", n, excess, n.Resources())
			}
		}
		return ""
	}
}

// releaseTimeout is the virtual time in which idle processes must release their resources.
const releaseTimeout = 90 * time.Second

// checkLeaks fails the seed unless every living process releases its resources after the
// script has returned.
func (w *World) checkLeaks() {
	w.t.Helper()
	idle := func() string { return w.leak(func(*strand) bool { return false }) }
	if w.runUntil(releaseTimeout, idle) == "" {
		return
	}
	// Work that only waits for a cut link or for the database is no leak, and finishes once the
	// fault is over. Healing is left until now, so that the other checks at the end normally see
	// the world as the script has left it.
	w.Heal()
	if w.runUntil(releaseTimeout, idle) == "" {
		return
	}
	// A node that hasn't joined by now may never do so, as when the script has crashed the seeds.
	w.Until("all resources are released at the end", releaseTimeout, func() string { return w.leak((*strand).waitsToJoin) })
}

// leak describes the first process that holds more resources than an idle one may, or returns "".
// It ignores the blocked functions that excused accepts.
func (w *World) leak(excused func(*strand) bool) string {
	for _, n := range w.nodes {
		if !n.Alive() || n.Paused() {
			continue
		}
		r := n.Resources()
		var blocked []*strand
		if w.busy {
			r.Timers, r.Names = 0, 0
		} else {
			blocked = n.proc.blocked(excused)
		}
		r.Blocked = len(blocked)
		if excess := r.excess(n); excess != "" {
			advice := describeBlocked(blocked)
			if advice == "" && r.Names > 0 {
				advice = "\nAn ask still waits for its reply. If the program is meant to keep asking, call World.StaysBusy."
			}
			return fmt.Sprintf("%v has %s: %+v%s", n, excess, r, advice)
		}
	}
	return ""
}

// blocked returns the blocked functions of p in a fixed order, except those that excused accepts.
func (p *process) blocked(excused func(*strand) bool) (all []*strand) {
	for _, id := range slices.Sorted(maps.Keys(p.suspended)) {
		if s := p.suspended[id]; !excused(s) {
			all = append(all, s)
		}
	}
	return all
}

// waitsToJoin reports whether s may be blocked merely because its node isn't Up. On such a node,
// only user code that itself waits for an unrelated latch counts as a leak.
func (s *strand) waitsToJoin() bool {
	cl := s.proc.cluster
	if cl == nil || cl.Up().IsOpen() {
		return false
	}
	waiter := slices.IndexFunc(s.stack(), func(f frame) bool { return !strings.HasPrefix(f.function, module+"/actor.") })
	return s.latch == cl.Up() || waiter < 0 || s.stack()[waiter].inLibrary()
}

// describeBlocked lists the calls in which one of the functions is blocked. It prefers a function
// with user code, and then leaves out the calls within Troupe.
func describeBlocked(all []*strand) string {
	var frames []frame
	for _, s := range all {
		if own := slices.DeleteFunc(slices.Clone(s.stack()), frame.inLibrary); len(own) > 0 {
			frames = own
			break
		}
		frames = s.stack()
	}
	if len(frames) == 0 {
		return ""
	}
	return "\nA function waits in:\n" + listFrames(frames, maxFrames) + "\nIf it is meant to keep running, call World.StaysBusy."
}

// StaysBusy declares that the script deliberately leaves work running on the nodes when it returns.
// The final leak check then ignores timers, open asks and blocked functions. To check some nodes
// for those leaks all the same, wait for [World.AtRest].
func (w *World) StaysBusy() { w.busy = true }

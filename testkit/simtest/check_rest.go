package simtest

import (
	"fmt"
	"time"

	"github.com/troupe-go/troupe/remote"
)

// Resources counts what a process uses for its work and must release afterwards.
type Resources struct {
	// Names counts the temporary names of asks that other nodes can answer.
	Names int
	// Reserved is the memory for incoming large messages, in bytes. Waiting counts the
	// messages that wait for memory.
	Reserved, Waiting int
	// Timers counts running timers, Descriptors open ends of connections, and Blocked
	// functions that wait for a latch.
	Timers, Descriptors, Blocked int
	// Actors and Peers, the living actors and known nodes, explain some of the others.
	Actors, Peers int
}

// An idle process still has some timers of the runtime, one for each entity and one for
// each peer, and for each peer some connections, a few of them half open. A leak soon
// exceeds these limits.
const (
	minTimers    = 20
	connsPerPeer = 12
)

// Uses sets the remoting of the node's current process, for [Node.Resources]. A
// [Clustered] node does this itself.
func (n *Node) Uses(r *remote.Remote) { n.running().remote = r }

// Resources returns what the node's current process uses.
func (n *Node) Resources() Resources {
	p := n.running()
	h := Resources{Blocked: len(p.parked)}
	if p.sys != nil {
		h.Names = p.sys.TempNames()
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

// excess names what an idle process of n can't have, or returns "".
func (h Resources) excess(n *Node) string {
	further := 2 * max(n.running().config.Remote.Connections-1, 0) // in both directions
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

// AtRest returns the condition that the nodes, which have no more work, have released all
// resources: names of asks, memory for large messages, waiting functions, timers, and all
// but a few connections for each peer. [Run] checks it at the end of every seed.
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

// maxRest is the virtual time in which idle processes must release their resources.
const maxRest = 90 * time.Second

// checkRest fails the seed unless every living process releases its resources after the
// script has returned.
func (w *World) checkRest() {
	w.t.Helper()
	w.Until("all resources are released at the end", maxRest, func() string {
		for _, n := range w.nodes {
			if !n.Alive() || n.Paused() {
				continue
			}
			r := n.Resources()
			if w.busy {
				r.Blocked, r.Timers = 0, 0
			}
			if excess := r.excess(n); excess != "" {
				return fmt.Sprintf("%v has %s: %+v", n, excess, r)
			}
		}
		return ""
	})
}

// StaysBusy declares that functions of the script still run on the nodes when it returns.
// Their timers and waits are then no leak; see [World.AtRest].
func (w *World) StaysBusy() { w.busy = true }

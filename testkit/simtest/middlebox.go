package simtest

import (
	"io"
	"math/rand/v2"
	"time"
)

// WithFailover returns a copy of s with random values from r for ProofOfDeath, Proxied, Reject and
// ProxyEnd. All or some processes then use proof of death, while firewalls and proxies break
// connections in ways that resemble a crash. Call [World.SetSwarm] before you add nodes.
func (s Swarm) WithFailover(r *rand.Rand) Swarm {
	s.ProofOfDeath = []float64{1, 1, 1, 0.7}[r.IntN(4)]
	if on, d := r.IntN(2) == 0, logUniform(r, 8*time.Second, 2*time.Minute); on {
		s.Reject = d
	}
	if on, d := r.IntN(2) == 0, logUniform(r, 8*time.Second, 2*time.Minute); on {
		s.Proxied, s.ProxyEnd = 0.3, d
	}
	return s
}

// BehindProxy is an option of [World.Node]: all connections of the node pass through a proxy, such
// as a sidecar. The proxy preserves addresses but not ports, and passes a reset on as an orderly
// close.
type BehindProxy struct{}

func (BehindProxy) applyNode(n *Node) { n.proxied = true }

// Reject makes a firewall reject the traffic between n and all other nodes for d; 0 means until
// [World.Heal]. Connections break as with [World.Sever], and dials in both directions are refused.
func (w *World) Reject(n *Node, d time.Duration) {
	w.fault(n.name, "a firewall rejects the traffic of %v %s", n, lasting(d))
	w.isolate(n, d, (*conn).sever)
}

// KillProxy kills the proxy of a node that is [BehindProxy], and starts another after d; 0 means at
// [World.Heal]. Both ends of each connection read an orderly close, and dials in both directions
// are refused.
func (w *World) KillProxy(n *Node, d time.Duration) {
	w.t.Helper()
	if !n.proxied {
		w.fail("node " + n.name + " has no proxy: add the node with the option BehindProxy")
	}
	w.fault(n.name, "the proxy of %v is dead %s", n, lasting(d))
	w.isolate(n, d, (*conn).closeInTheMiddle)
}

// isolate breaks the connections between n and other nodes, and refuses new connections for d.
func (w *World) isolate(n *Node, d time.Duration, breakOff func(*conn)) {
	for _, c := range w.net.conns {
		if (c.ends[0].node == n) != (c.ends[1].node == n) && !c.broken {
			breakOff(c)
		}
	}
	links := across(w.Side(n), w.nodes)
	for _, l := range links {
		w.disturb(w.net.link(l[0], l[1]), max(d, w.swarm.Linger))
		w.net.link(l[0], l[1]).rejects++
	}
	if d <= 0 {
		return
	}
	w.unlessHealed(d, "admit "+n.name, func() {
		w.repair(n.name, "connections of %v are possible again", n)
		for _, l := range links {
			w.net.link(l[0], l[1]).rejects--
		}
	})
}

// closeInTheMiddle simulates the death of a proxy: it drops a random suffix of the bytes in flight,
// and sends an orderly close to both ends.
func (c *conn) closeInTheMiddle() {
	c.broken, c.deliversLate = true, true
	for _, e := range c.ends {
		e.queue = e.queue[:c.n.rng.IntN(len(e.queue)+1)]
		e.enqueue(segment{end: io.EOF})
	}
}

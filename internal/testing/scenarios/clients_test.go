package scenarios_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/testkit/simtest"
)

const (
	// servedWithin is how soon every client must be served again once the cluster has settled. A
	// gateway keeps the place of a vanished client for 10 s, and each address that doesn't answer
	// costs a client up to 2.5 s.
	servedWithin = 20 * time.Second
	// settlesWithin limits the waits for the membership, which other scenarios test.
	settlesWithin = 2 * time.Minute
)

// Clients ask, tell and subscribe while gateways crash, pause, fail to join, lose partitions, fill up
// and come back at new addresses. At the end, one node is cut off for good. The scenario checks that:
//
//   - no tell or ask is handled twice;
//   - tells and publications stay in order within one connection;
//   - a tell is handled or reported by its client, unless a node has failed while it was in transit;
//   - within servedWithin after each round of faults, every client gets an answer, has a tell
//     handled, and receives a publication.
func TestClientsAreServedAgainAfterFaultsOfTheirGateways(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 5, func(w *simtest.World) {
		h := newHotel(w)
		h.awaitService()
		for range 2 {
			var repairs []func()
			for range 1 + h.r.IntN(2) {
				repairs = append(repairs, h.disturb())
				w.Run(h.upTo(20 * time.Second))
			}
			w.Heal()
			for _, repair := range repairs {
				repair()
			}
			for _, n := range h.nodes {
				w.Restart(n)
			}
			h.awaitService()
		}
		h.loseANode()
		h.checkLosses()
		w.Sometimes("a full gateway refused a client", h.refusedAsFull)
		w.Sometimes("a node outside the cluster refused a client", h.refusedAsOutside)
		w.Sometimes("a client used a gateway at a new address", h.atNewAddress)
		for _, n := range w.Nodes() {
			w.Crash(n) // the clients would ping forever
		}
	})
}

func (h *hotel) upTo(d time.Duration) time.Duration {
	return time.Duration(1 + h.r.Int64N(int64(d)))
}

// disturb starts one random fault. It returns what remains to be done once the network is healed,
// apart from restarting the dead nodes.
func (h *hotel) disturb() (repair func()) {
	w, i := h.w, h.r.IntN(len(h.nodes))
	n, g := h.nodes[i], h.guests[h.r.IntN(len(h.guests))]
	switch h.r.IntN(9) {
	case 0:
		h.raiseRisk(failing)
		w.Crash(n)
	case 1:
		h.raiseRisk(failing)
		w.PowerOff(n)
	case 2:
		h.raiseRisk(failing)
		w.Pause(n, h.upTo(12*time.Second))
	case 3: // n loses the partition if it lasts, and its next process can't join
		h.cutOff(n)
	case 4:
		h.cutOff(n)
		w.Crash(n)
		w.Restart(n)
	case 5:
		w.Sever(g.node, n)
		w.Forget(g.node, h.nodes[(i+1)%len(h.nodes)])
	case 6:
		w.Partition(w.Side(g.node), w.Side(n))
	case 7:
		h.raiseRisk(leaving)
		stopped := w.Stop(n)
		return func() {
			w.Until(n.Name()+" has stopped", settlesWithin, stopped)
			h.replace(n)
		}
	case 8:
		h.raiseRisk(failing)
		lost := slices.Clone(h.nodes)
		for _, n := range lost {
			w.PowerOff(n)
		}
		return func() { h.replace(lost...) }
	}
	return func() {}
}

// cutOff separates n from the other nodes, but not from the clients, and returns those nodes.
func (h *hotel) cutOff(n *simtest.Node) (others []*simtest.Node) {
	h.raiseRisk(failing)
	others = slices.DeleteFunc(slices.Clone(h.nodes), func(other *simtest.Node) bool { return other == n })
	h.w.Partition(h.w.Side(n), others)
	return others
}

// replace starts nodes at new addresses in place of the given ones, at whose addresses nothing
// answers any more. The first node keeps its address, because clients are configured with it.
func (h *hotel) replace(old ...*simtest.Node) {
	for _, n := range old {
		if i := slices.Index(h.nodes, n); i > 0 {
			h.w.PowerOff(n)
			h.nodes[i] = h.addNode(fmt.Sprint("new", len(h.w.Nodes())))
		}
	}
	// A process that waits for a former seed would never form a cluster.
	for _, n := range h.nodes {
		if cl := n.Cluster(); cl != nil && !cl.Up().IsOpen() {
			h.w.Crash(n)
		}
	}
}

// loseANode cuts a node off for good, and requires that the others serve all clients. The node either
// stays down, or restarts and can't join.
func (h *hotel) loseANode() {
	lost := h.nodes[h.r.IntN(len(h.nodes))]
	others := h.cutOff(lost)
	h.w.Until(lost.Name()+" has left the cluster", settlesWithin, simtest.That(lost.Cluster().Ended().IsOpen))
	if h.r.IntN(2) == 0 {
		h.w.Run(h.upTo(time.Second))
		h.w.PowerOff(lost)
	} else {
		// Clients that look for a gateway now may dial the process that can't join.
		h.w.Run(h.upTo(10 * time.Second))
		for _, g := range h.guests {
			for _, n := range others {
				h.w.Sever(g.node, n)
			}
		}
	}
	h.awaitServiceBy(others)
}

func (h *hotel) awaitService() { h.awaitServiceBy(h.nodes) }

// awaitServiceBy waits until the nodes are a cluster, and requires that they then serve every client
// in time.
func (h *hotel) awaitServiceBy(nodes []*simtest.Node) {
	h.w.Until("the cluster has settled", settlesWithin, h.w.AllUp(nodes...))
	since := h.w.Elapsed()
	h.w.Until("every client is served", servedWithin, func() string {
		for _, g := range h.guests {
			for kind, sent := range g.served {
				if sent < since {
					return fmt.Sprintf("%s has had no new %s", g.node.Name(), [...]string{"answer", "tell handled", "publication"}[kind])
				}
			}
		}
		return ""
	})
	// A client may have been served before the nodes have renewed all their broken connections.
	h.w.Run(5 * time.Second)
	h.risk = calm
	h.w.Run(time.Second + h.upTo(3*time.Second))
}

// checkLosses stops the load, and requires that no tell has vanished without a reason.
func (h *hotel) checkLosses() {
	h.stopped = true
	h.w.Until("every tell is handled or reported", servedWithin, func() string {
		if i := slices.IndexFunc(h.notes, func(n *guestNote) bool { return !n.isAsk && !n.handled && !n.reported && !n.mayVanish }); i >= 0 {
			return fmt.Sprint(h.notes[i], " is missing")
		}
		return ""
	})
}

package core

import (
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// Reconciliation lets two nodes repair a large value without sending all of it. The nodes take
// turns, and each sends the changes that are missing from the other's causal context. A context
// doesn't record removals, so the nodes also compare checksums of key ranges; see [crdt.Reconcile].
// If a message is lost, the reconciliation stops, and a later comparison starts a new one.

const (
	// minReconcileSteps is the minimum number of messages in a reconciliation, so that each node
	// learns the other's causal context.
	minReconcileSteps = 2
	// maxReconcileSteps limits the number of messages in a reconciliation. Each message narrows the
	// differing key ranges, so a billion entries need about ten.
	maxReconcileSteps = 32
	// maxFruitless is how many reconciliations a node starts for an unchanged value before it gives
	// up and sends the whole value.
	maxFruitless = 8
	// bytesPerChange estimates the size of a change in a delta.
	bytesPerChange = 24
)

// maxChanges returns the number of changes above which the whole value is cheaper than a delta.
func (e *entry) maxChanges() int { return e.size / bytesPerChange }

// beginReconciliation starts to search for the entries of e that differ on the given node. It
// returns false if that node hasn't sent its [Hello] yet, or if reconciliation is impossible, isn't
// worthwhile or has repeatedly failed; the nodes must then exchange whole values.
func (c *Core) beginReconciliation(to membership.Node, e *entry, out *Output) bool {
	// An oversized value can't be sent whole, so it is reconciled even if it has few entries, or if
	// that has failed before.
	oversized := c.canOnlyReconcile(e)
	if !contains(c.greeted, to) || !oversized && !crdt.Reconcilable(e.Value) {
		return false
	}
	if l := e.large; l != nil && !oversized {
		if l.reconciled != e.version {
			l.reconciled, l.fruitless = e.version, 0
		}
		l.fruitless++
		if l.fruitless > maxFruitless {
			l.fruitless = 0
			return false
		}
	}
	out.send(to, Reconcile{Key: e.Key, Type: e.Type, Summary: crdt.Summarize(e.Value)})
	return true
}

// reconcile handles m, one message of the exchange in which two nodes find and repair the differing
// entries of a large set or map. If the difference can't be sent as a delta, it falls back to
// exchanging whole values.
func (c *Core) reconcile(now time.Time, from membership.Node, m Reconcile, out *Output) {
	e, ok := c.entries.Get(m.Key)
	if !ok || e.Value == nil || e.Type != m.Type || !c.reconcileStep(now, from, e, m, out) {
		out.send(from, Want{[]string{m.Key}})
		c.sendValues(from, []string{m.Key}, out)
	}
}

// reconcileStep compares e with the summary in m, applies and sends the differences found, and replies
// with a new summary if necessary. It returns false if the difference can't be sent, or is larger
// than the value itself.
func (c *Core) reconcileStep(now time.Time, from membership.Node, e *entry, m Reconcile, out *Output) bool {
	turn, ok := crdt.Reconcile(e.Value, m.Summary, &c.retired)
	if !ok {
		return false
	}
	var unseen crdt.Value
	if k, keyed := e.Value.(crdt.Keyed); keyed {
		e.measure()
		if unseen, ok = k.Unseen(m.Summary.Seen, e.earlier(), e.maxChanges()); !ok {
			return false
		}
	}
	var items []Item
	for _, delta := range []crdt.Value{unseen, turn.Theirs} {
		if delta != nil {
			items = append(items, e.with(delta))
		}
	}
	if len(turn.Reply.Append(appendItems(nil, items))) > min(max(e.size, pageBytes), c.cfg.ItemBytes) {
		return false
	}
	// These removals aren't forwarded to other zones, whose nodes may lack the entries that replace
	// them.
	if turn.Own != nil && c.merge(now, e.with(turn.Own), out) != nil {
		return false
	}
	if len(items) > 0 {
		out.send(from, Changes{Items: items})
	}
	if m.Turn+1 < minReconcileSteps || !turn.Reply.Empty() && m.Turn < maxReconcileSteps {
		out.send(from, Reconcile{e.Key, e.Type, m.Turn + 1, turn.Reply})
	}
	return true
}

package core

import (
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// Two nodes that disagree on a large value reconcile it. In every turn each sends the changes that the
// other's context lacks. Removals leave no trace in a context, so the nodes also compare ranges of keys, see
// [crdt.Reconcile]. A lost message ends the reconciliation, and a later comparison begins another one.

const (
	// minTurns is the number of turns that both nodes need to learn the other's context.
	minTurns = 2
	// maxTurns ends a reconciliation. Each turn narrows the ranges, so a billion entries take about ten turns.
	maxTurns = 32
	// maxFruitless is how many reconciliations a node begins for one version before it sends the whole value.
	maxFruitless = 8
	// bytesPerChange estimates the size of a change in a delta.
	bytesPerChange = 24
)

// maxChanges returns the number of changes above which the whole value is cheaper than a delta.
func (e *entry) maxChanges() int { return e.size / bytesPerChange }

// beginReconciliation returns false if the nodes must exchange whole values instead.
func (c *Core) beginReconciliation(to membership.Node, e *entry, out *Output) bool {
	if !contains(c.reconciling, to) || !crdt.Reconcilable(e.Value) {
		return false
	}
	if l := e.large; l != nil {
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

// reconcile takes a turn in a reconciliation, or ends it with an exchange of whole values.
func (c *Core) reconcile(now time.Time, from membership.Node, m Reconcile, out *Output) {
	e, ok := c.entries.Get(m.Key)
	if !ok || e.Value == nil || e.Type != m.Type || !c.takeTurn(now, from, e, m, out) {
		out.send(from, Want{[]string{m.Key}})
		c.sendValues(from, []string{m.Key}, out)
	}
}

// takeTurn returns false if the difference can't be sent, or is larger than the value.
func (c *Core) takeTurn(now time.Time, from membership.Node, e *entry, m Reconcile, out *Output) bool {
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
	// These removals aren't forwarded to other zones, whose nodes may lack the entries that replace them.
	if turn.Own != nil && c.merge(now, e.with(turn.Own), out) != nil {
		return false
	}
	if len(items) > 0 {
		out.send(from, Changes{Items: items})
	}
	if m.Turn+1 < minTurns || !turn.Reply.Empty() && m.Turn < maxTurns {
		out.send(from, Reconcile{e.Key, e.Type, m.Turn + 1, turn.Reply})
	}
	return true
}

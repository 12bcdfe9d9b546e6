package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// A read sends a fingerprint, and ends if enough nodes have the same. For a large value, deltas in flight are
// the likely cause of a difference. So the read is repeated, and both sides add their recent changes, from a
// wider window of their history each time. The reader merges the changes in an answer into the value that
// it has compared. If the result has the fingerprint of the answer, it is the other node's value, which
// therefore has all changes of the compared value. If such a node is ahead, a second round confirms that enough
// nodes have the merged value. A difference that outlasts a few windows begins a reconciliation.

// Limits on the mismatches of a read.
const (
	// reconcileAfter is the number after which the reader begins a reconciliation.
	reconcileAfter = 2
	// maxComparisons is the number after which the reader asks for whole values. It leaves a reconciliation time to end.
	maxComparisons = 10
	// maxPlainComparisons replaces maxComparisons if the nodes can't reconcile the value.
	maxPlainComparisons = 3
)

// read asks all nodes for the value of a key, unless they have the same value as this node.
func (c *Core) read(now time.Time, o *operation, out *Output) {
	r := c.request(o)
	m := Read{Request: r.number, Key: o.key}
	if e, ok := c.entries.Get(o.key); ok && e.Value != nil && len(c.greeted) > 0 && o.mismatches < maxComparisons {
		m.Fingerprint, r.compared, r.version = e.digestFor(true), e.Item, e.version
		if e.large != nil && o.mismatches > 0 {
			m.Window, r.fingerprint = byte(o.mismatches), e.large.fingerprint
			c.sendRecent(e, o.mismatches, out)
		}
	}
	r.msg = m
	c.ask(now, r, out)
}

// sendRecent sends the changes in a window to all peers.
func (c *Core) sendRecent(e *entry, window int, out *Output) {
	if delta := c.recent(e, window); delta != nil {
		changes := Changes{Items: []Item{e.with(delta)}}
		for _, peer := range c.peers {
			out.send(peer, changes)
		}
	}
}

// readAgain follows the answer that a node has a different large value.
func (c *Core) readAgain(now time.Time, from membership.Node, o *operation, out *Output) {
	o.mismatches++
	switch e, ok := c.entries.Get(o.key); {
	case !ok || e.large == nil || !contains(c.reconciling, from):
		if o.mismatches >= maxPlainComparisons {
			o.mismatches = maxComparisons
		}
	case o.mismatches >= reconcileAfter && now.Sub(e.large.urged) >= c.cfg.ResendEvery && c.beginReconciliation(from, e, out):
		e.large.urged = now
	}
	c.read(now, o, out)
}

func (c *Core) answerRead(from membership.Node, m Read, out *Output) {
	if _, incomplete := c.omitted[m.Key]; !c.pulled || incomplete {
		return // the other node will ask again
	}
	answer := Found{Request: m.Request}
	switch e, ok := c.entries.Get(m.Key); {
	case !ok:
	case m.Fingerprint != 0 && e.digestFor(true) == m.Fingerprint:
		answer.Comparison = Equal
	case m.Fingerprint != 0 && e.large != nil:
		if delta := c.recent(e, int(m.Window)); delta != nil {
			answer.Known, answer.Item, answer.Fingerprint = true, e.with(delta), e.fingerprint()
		} else {
			answer.Comparison = Different
		}
	case c.checkFits(e) != nil:
		return
	default:
		answer.Known, answer.Item = true, e.Item
	}
	c.reply(from, []Item{{Key: m.Key}}, answer, out)
}

func (c *Core) found(now time.Time, from membership.Node, m Found, out *Output) {
	r := c.answers(m.Request, from)
	if r == nil || r.waiting[0].writing {
		return
	}
	o, sum := r.waiting[0], uint64(0)
	switch {
	case m.Comparison == Different, m.Fingerprint != 0 && !c.mergeRecent(now, from, r, m, out):
		c.readAgain(now, from, o, out)
		return
	case m.Fingerprint != 0:
		r.equal, r.ahead = append(r.equal, from), true
	case m.Comparison == Equal:
		r.equal = append(r.equal, from)
	case m.Known:
		if err := c.mergeRemote(now, from, m.Item, out); requestRetired(from, err, out) {
			return // it will be asked again
		} else if err != nil {
			c.end(o, err, out)
			return
		}
		theirs := entry{Item: m.Item, version: 1}
		sum = theirs.sum()
	}
	r.answered, r.sums = append(r.answered, from), append(r.sums, sum)
	c.check(now, o, out)
}

// mergeRecent merges the recent changes in an answer, and reports whether these are all that the compared
// value lacks.
func (c *Core) mergeRecent(now time.Time, from membership.Node, r *request, m Found, out *Output) bool {
	if !c.mergeAll(now, from, []Item{m.Item}, out) || r.compared.Value == nil || m.Item.Value == nil {
		return false
	}
	value, err := r.compared.Value.Merge(m.Item.Value, &c.retired)
	if err != nil {
		return false
	}
	theirs, fingerprint := r.compared.with(value), r.fingerprint
	digest, _ := theirs.fingerprintWith(&fingerprint)
	// The other node may know of an element only that it was removed. Then the changes don't name the element,
	// which this node may have got by now. Merging the other node's value removes it.
	return digest == m.Fingerprint && c.merge(now, theirs, out) == nil
}

// needsConfirmation reports whether a read knows of changes that too few nodes may have, and can check that
// without sending the value.
func (o *operation) needsConfirmation() bool {
	r := o.request
	return !o.writing && !o.confirming && o.version == 0 && r != nil && r.ahead && r.allEqual()
}

// disagree reports whether a node has answered a read with a value that differs from the
// merged one.
func (c *Core) disagree(o *operation) bool {
	e, ok := c.entries.Get(o.key)
	r := o.request
	return ok && r != nil && !r.allEqual() && len(r.holders(e)) < len(r.answered)
}

// allEqual reports whether all answers say that their nodes have all changes of the value that was compared.
func (r *request) allEqual() bool { return len(r.equal) > 0 && len(r.equal) == len(r.answered) }

// holders returns the nodes that have answered a read with the value of an entry.
func (r *request) holders(e *entry) (nodes []membership.Node) {
	for i, peer := range r.answered {
		if equal := slices.Contains(r.equal, peer); equal && r.version == e.version || !equal && r.sums[i] == e.sum() {
			nodes = append(nodes, peer)
		}
	}
	return nodes
}

// repair turns a read into a write of the merged value to the nodes that don't have it.
func (c *Core) repair(now time.Time, o *operation, out *Output) {
	e, _ := c.entries.Get(o.key)
	if err := c.checkFits(e); err != nil {
		c.end(o, fmt.Errorf("%w: %w", ErrNotEnough, err), out)
		return
	}
	same := o.request.holders(e)
	o.writing, o.version, o.found = true, e.version, e.Item
	r := c.request(o)
	r.msg, r.answered = Write{r.number, []Item{e.Item}}, same
	c.ask(now, r, out)
}

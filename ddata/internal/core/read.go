package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// A read sends the fingerprint of the local value, and completes if enough nodes have the same
// fingerprint.
//
// If a large value differs, the likely cause is deltas that are still in flight. The read is
// therefore retried, and both sides send their recent changes, more of them at each retry. The
// reader merges the changes from a reply into the value whose fingerprint it sent. If the result
// matches the fingerprint in the reply, the reader has reconstructed the other node's value, which
// proves that this value includes the reader's. If the other node had additional changes, a second
// round confirms that enough nodes have the merged value.
//
// If the difference persists for several retries, the reader starts a reconciliation; see
// reconcile.go.

// Thresholds for the number of fingerprint mismatches during one read of a large value.
const (
	// reconcileAfter is how often one read must find that a peer's digest of a large value differs,
	// before it starts an exchange of the differing entries with that peer; see [Reconcile].
	reconcileAfter = 2
	// maxComparisons is the number of fingerprint mismatches after which a read requests whole
	// values. It is high enough to give a reconciliation time to finish.
	maxComparisons = 10
	// maxPlainComparisons is the number of fingerprint mismatches after which a read requests whole
	// values if the nodes can't reconcile the value.
	maxPlainComparisons = 3
)

// read sends the request of the read o to all peers. Where possible it includes the digest of the
// local value, so that peers with an equal value needn't send theirs.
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

// sendRecent sends the latest changes of e to all peers. window selects how many; see
// [Core.recent].
func (c *Core) sendRecent(e *entry, window int, out *Output) {
	if delta := c.recent(e, window); delta != nil {
		changes := Changes{Items: []Item{e.with(delta)}}
		for _, peer := range c.peers {
			out.send(peer, changes)
		}
	}
}

// readAgain retries the read o of a large value, after the peer from has replied that its digest of
// the value differs. After repeated mismatches, it starts an exchange of the differing parts with
// that peer (see [Reconcile]), or falls back to requesting whole values.
func (c *Core) readAgain(now time.Time, from membership.Node, o *operation, out *Output) {
	o.mismatches++
	switch e, ok := c.entries.Get(o.key); {
	case !ok || e.large == nil || !contains(c.greeted, from):
		if o.mismatches >= maxPlainComparisons {
			o.mismatches = maxComparisons
		}
	case o.mismatches >= reconcileAfter && now.Sub(e.large.readReconciledAt) >= c.cfg.ResendEvery && c.beginReconciliation(from, e, out):
		e.large.readReconciledAt = now
	}
	c.read(now, o, out)
}

func (c *Core) answerRead(from membership.Node, m Read, out *Output) {
	// An incomplete copy may lack acknowledged writes, so it must not count towards a quorum.
	if _, incomplete := c.omitted[m.Key]; !c.Ready() || incomplete {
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

// found handles a peer's reply to a [Read]. It merges the peer's value, and counts the reply
// towards the read's level. If a large value still differs, it retries the read instead.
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
			return // the Read is resent, because this reply isn't counted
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

// mergeRecent merges the recent changes in m, a peer's reply to a read, into the local value. It
// also applies them to r.compared, the local version whose digest was sent in the request, and
// reports whether the result has the same digest as the peer's value.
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
	// The other node may have learned of an element's removal without ever having had the element.
	// Its recent changes then don't name the element, which this node may have received in the
	// meantime. Merging the other node's whole reconstructed value removes the element.
	return digest == m.Fingerprint && c.merge(now, theirs, out) == nil
}

// needsConfirmation reports whether the read o must compare digests of the value with its peers a
// second time. That is the case if all peers that replied have this node's changes, but some sent
// newer changes that may not have reached enough nodes.
func (o *operation) needsConfirmation() bool {
	r := o.request
	return !o.writing && !o.confirming && o.version == 0 && r != nil && r.ahead && r.allEqual()
}

// disagree reports whether a node has answered a read with a value that differs from the
// merged one.
func (c *Core) disagree(o *operation) bool {
	e, ok := c.entries.Get(o.key)
	r := o.request
	return ok && r != nil && !r.allEqual() && len(r.upToDate(e)) < len(r.answered)
}

// allEqual reports whether at least one peer has replied to the read request, and each of those
// peers has all changes of r.compared, the local version whose digest was sent.
func (r *request) allEqual() bool { return len(r.equal) > 0 && len(r.equal) == len(r.answered) }

// upToDate returns the peers whose replies to the read request r show that they have e's current
// value.
func (r *request) upToDate(e *entry) (nodes []membership.Node) {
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
	same := o.request.upToDate(e)
	o.writing, o.version, o.found = true, e.version, e.Item
	r := c.request(o)
	r.msg, r.answered = Write{r.number, []Item{e.Item}}, same
	c.ask(now, r, out)
}

package roll

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/lease"
)

const (
	// recallEvery is the interval between the rounds of a newcomer that has had an answer. It differs
	// from readEvery, or the same member would always answer first, even if it can't invite.
	recallEvery = 900 * time.Millisecond
	// rivalAnswersIn is how long a member that has called another cluster waits before its next read.
	// If it read sooner, it would answer its own call.
	rivalAnswersIn = readEvery + callEvery
	// strayAfter is the number of answers after which a node that still hasn't joined is probably one
	// that the members can't admit.
	strayAfter = 5
	// After slowAfter answers, a node calls only every slowRecallEvery, because each call costs the
	// members some writes and a dead letter.
	slowAfter       = 30
	slowRecallEvery = 2900 * time.Millisecond
)

// reviseCallers prepares the list of callers, r, for this node's decision about the roll.
func (c *Core) reviseCallers(now time.Time, r lease.Record) Effect {
	list := decodeCallers(r)
	if c.mayClaim() {
		if r.Owner == "" {
			return c.decide(now)
		}
		// The database may be a copy, whose callers are nodes of the original cluster. The new cluster
		// must never invite those. The callers that really use this database list themselves again.
		return c.write(now, changingCallers, r, callers{}.after(r))
	}
	next, fits := list.with(c.node)
	switch {
	case fits && !slices.Contains(list, c.node):
		return c.write(now, changingCallers, r, next.after(r))
	case !fits:
		c.due = now.Add(callEvery)
	}
	return c.decide(now)
}

// planVisit decides whether the round in which a member has read this roll includes the callers.
//
// A member whose entry has disappeared calls as if it were new. A second cluster deletes the entry
// when it claims the roll, and again after each strangerFor. The two clusters have no seeds through
// which they could meet, so without this call both might keep running for ever.
func (c *Core) planVisit(roll content) {
	m := &c.member
	takesPart, listed := c.discovers && c.state == Member, slices.Contains(roll.entries, c.self)
	m.listed = m.listed || listed
	m.calls = takesPart && m.listed && !listed
	m.visits = takesPart && (roll.called || m.erases) || m.calls
}

// completeVisit continues a member's round after its work on the roll, if planVisit has decided so.
// The member reads the callers, replaces them, and invites them.
func (c *Core) completeVisit(now time.Time, op operation, r Result) Effect {
	m := &c.member
	c.due = now.Add(callEvery) // more nodes may be starting than the list can hold
	switch {
	case op == updating:
		m.listed = m.listed && !m.calls // call only once, even if the roll is now too full for the entry
		return c.read(now, readingCallers)
	case op == readingCallers && r.Err != nil:
		return nil
	case op == readingCallers:
		m.callers = nil
		if !m.erases {
			m.callers = decodeCallers(r.Record)
		}
		var next callers
		if m.calls {
			next, _ = next.with(c.node)
		}
		if next.text() != r.Record.Owner {
			return c.write(now, changingCallers, r.Record, next.after(r.Record))
		}
	}
	m.erases = m.erases && r.Err != nil
	if m.calls {
		c.due = now.Add(rivalAnswersIn)
	}
	// Invite even if the write has failed. That only means that a caller is invited again.
	return Invite{m.callers}
}

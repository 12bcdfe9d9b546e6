package roll

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/lease"
)

const (
	// retryAfter is the pause after a write has lost against another node's. It is short because
	// nodes that start together can only list themselves one after another.
	retryAfter = 20 * time.Millisecond
	// recallEvery is the interval between the rounds of a newcomer that has had an answer. It differs
	// from readEvery, or the same member would always answer first, even if it can't invite.
	recallEvery = 900 * time.Millisecond
	// probeAfter is the silence after which a caller checks in every round that the database accepts
	// writes. Running members answer sooner, so these writes don't compete with theirs.
	probeAfter = 2 * time.Second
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

// completeAsNewcomer is completeAsCaller for a node that discovers its cluster through the database.
// Its round reads the roll, reads the callers, may write the callers, and may write the roll.
func (c *Core) completeAsNewcomer(now time.Time, op operation, r Result) Effect {
	k := &c.caller
	switch {
	case k.answers >= slowAfter && k.unanswered == 0:
		c.due = now.Add(slowRecallEvery)
	case c.state == Refused:
		c.due = now.Add(recallEvery)
	}
	switch {
	case !c.Blocks():
	case now.Sub(c.startedAt) > pausedAfter:
		c.due = now.Add(callEvery)
	case errors.Is(r.Err, lease.ErrChanged) && op != probing:
		c.due = now.Add(retryAfter)
		if op == marking {
			k.call = lease.Record{}
		}
	case r.Err != nil && !errors.Is(r.Err, lease.ErrChanged):
		k.sawFailure = true
		k.seenAt = time.Time{} // the members probably can't answer either, so this time doesn't count
	case op == reading:
		c.observe(now, r.Record)
		k.roll = r.Record
		return c.read(now, readingCallers)
	case op == readingCallers:
		k.readCallers = true
		return c.reviseCallers(now, r.Record)
	case op == changingCallers || op == probing:
		return c.decide(now, k.roll)
	case op == marking:
		k.seenAt = now
	case op == claiming:
		k.call = lease.Record{}
		return Permit{}
	}
	return nil
}

// newcomerWait returns how long a call must stay unanswered on a roll that has listed entries.
func (k *caller) newcomerWait(listed int) time.Duration {
	switch {
	case listed > 0:
		return RecallFor
	case k.answers >= strayAfter:
		// The cluster may only be restarting. If this node came first, it would lock the others out.
		return RecallFor
	case k.sawFailure:
		// The database may have returned without the roll, which running members restore in this time.
		return Timeout + readEvery
	}
	return 0
}

// reviseCallers prepares the list of callers, r, for this node's decision about the roll.
func (c *Core) reviseCallers(now time.Time, r lease.Record) Effect {
	k, list := &c.caller, decodeCallers(r)
	if c.mayClaim(k.roll) {
		if r.Owner == "" {
			return c.decide(now, k.roll)
		}
		// The database may be a copy, whose callers are nodes of the original cluster. The new cluster
		// must never invite those. The callers that really use this database list themselves again.
		return c.write(now, changingCallers, r, callers{}.after(r))
	}
	next, fits := list.with(c.node)
	switch {
	case fits && !slices.Contains(list, c.node):
		return c.write(now, changingCallers, r, next.after(r))
	case k.unanswered >= probeAfter:
		// Members can't answer while the database only serves reads, so silence counts only if writes
		// succeed. A conflict shows that too.
		return c.write(now, probing, r, list.after(r))
	case !fits:
		c.due = now.Add(callEvery)
	}
	return c.decide(now, k.roll)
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

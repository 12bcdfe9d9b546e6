package roll

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/lease"
)

// strangerFor is how long a member keeps an entry that it doesn't know. The entry may belong to a
// node that has joined on the other side of a partition. Without the delay, one node would delete
// it every second, and the other would restore it.
const strangerFor = 30 * time.Second

// member is the state of a node that is or was in a cluster.
type member struct {
	view     []string             // roll entries (hashed addresses) of the members that this node knows
	exited   []string             // roll entries of the known members that have stopped all their work
	deleteAt map[string]time.Time // when to delete each roll entry that belongs to no known member
	lister   lister
	absence  absence

	// The remaining fields serve discovery through the database.

	listed  bool    // whether this member's entry has been on the roll since its last call
	calls   bool    // whether this round marks the roll, because another cluster has deleted this member's entry
	visits  bool    // whether this round also reads the list of nodes that ask to be invited
	callers callers // the nodes that ask to be invited, as read in this round
	// erases is set until a member that may have joined through seeds has emptied the list of callers.
	// Its cluster may have formed on a copy of the database without discovery, and so without emptying it.
	erases bool
}

func (c *Core) setMembers(now time.Time, in Members) {
	if c.state > Member {
		return
	}
	if c.state < Member {
		c.member.erases = !c.caller.intent.Alone || !c.caller.readCallers
		c.state, c.due, c.caller = Member, now, caller{}
	}
	m := &c.member
	m.absence.neverYields = in.NeverYields
	if c.err != nil {
		clear(m.deleteAt) // only a read prunes the map, so it would grow while the database fails
	}
	for _, e := range m.view {
		m.deleteAt[e] = now
	}
	if c.discovers {
		// A downed node may still be running, so treat its entry like an unknown one. Otherwise the
		// last member could leave an empty roll, on which any node forms a cluster at once.
		for _, addr := range in.Downed {
			delete(m.deleteAt, entryOf(addr))
		}
	}
	m.view = m.view[:0]
	for _, known := range in.All {
		e := entryOf(known.Addr)
		m.view = append(m.view, e)
		delete(m.deleteAt, e)
	}
	m.exited = nil // a new process may have taken one of those addresses
	m.lister.setMembers(now, in.All)
}

func (m *member) noteExit(entry string) {
	if slices.Contains(m.view, entry) && !slices.Contains(m.exited, entry) {
		m.exited = append(m.exited, entry)
	}
}

func (c *Core) end(now time.Time) {
	// A failing database must not delay the stop.
	if c.state == Member && c.err == nil && !c.mayShareEntry(now) {
		c.state, c.due = Withdrawing, now
	} else if c.state != Withdrawing {
		c.state = Done
	}
}

func (c *Core) completeAsMember(now time.Time, op operation, r Result) Effect {
	m := &c.member
	switch {
	case op == reading && r.Err == nil:
		roll := decode(r.Record)
		c.planVisit(roll)
		roll = c.revise(now, roll)
		m.lister.review(now, roll.entries)
		if next := roll.after(r.Record); next.Owner != r.Record.Owner {
			return c.write(now, updating, r.Record, next)
		}
		if m.visits {
			return c.read(now, readingCallers)
		}
	case c.state == Member && m.visits && (op >= readingCallers || op == updating && r.Err == nil):
		return c.completeVisit(now, op, r)
	}
	conflict := errors.Is(r.Err, lease.ErrChanged)
	switch {
	case c.state == Member && conflict:
		c.due = now.Add(callEvery)
	case c.state == Member:
	case conflict || op != reading && r.Err == nil:
		// Read again even after a successful write, which may date from the time as a member.
		c.due = now
	default:
		c.state = Done
	}
	return nil
}

// revise returns the roll as this member, or former member, wants it.
func (c *Core) revise(now time.Time, roll content) content {
	m := &c.member
	// An answer deletes unknown entries early. It has to write anyway, and a leftover entry would
	// delay the caller once this member has stopped. With discovery through the database, the entry
	// may belong to a node that has just joined.
	answers := roll.called && c.state == Member
	roll.entries = slices.DeleteFunc(roll.entries, func(e string) bool {
		if e == c.self {
			return c.state == Withdrawing
		}
		if slices.Contains(m.view, e) {
			// When many members stop together, there is no time for one write each.
			return c.state == Withdrawing && slices.Contains(m.exited, e)
		}
		if m.deleteAt[e].IsZero() {
			m.deleteAt[e] = now.Add(strangerFor)
		}
		return answers && !c.discovers || !now.Before(m.deleteAt[e])
	})
	// A deleted entry that reappears belongs to a running node, and counts as unknown from then on.
	maps.DeleteFunc(m.deleteAt, func(e string, _ time.Time) bool { return !slices.Contains(roll.entries, e) })
	if c.state == Member && !slices.Contains(roll.entries, c.self) && len(roll.entries) < maxEntries {
		roll.entries = append(roll.entries, c.self)
	}
	roll.called = roll.called && !answers || m.calls
	return roll
}

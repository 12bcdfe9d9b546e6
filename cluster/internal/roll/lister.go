package roll

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// relistEvery is how often a member checks a list of members that it believes to be current. A
// restore or a failover of the database may have replaced the list with an older one.
const relistEvery = 30 * time.Second

// lister is the state with which a member keeps the list of members current.
type lister struct {
	members []membership.Member
	// onRoll holds the members that have been seen on the roll. They stay here when they delete their
	// entries, so that a stopping member isn't mistaken for one without a store. It is nil until this
	// member has read the roll.
	onRoll map[membership.Node]bool

	wanted  string    // the text that the list should have
	stored  string    // the text that this member last read or wrote
	writing string    // the text of the write in progress
	checkAt time.Time // when to read the list even if wanted equals stored
	isDue   bool      // whether to read the list as soon as no other operation is in progress

	wasListed bool // whether the list has ever had the text that this member wanted
}

// setMembers notes the members of a new view.
func (l *lister) setMembers(now time.Time, members []membership.Member) {
	l.members = members
	if l.onRoll != nil {
		l.review(now, nil)
	}
}

// review notes the entries of the roll, and decides whether the list must be read.
func (l *lister) review(now time.Time, entries []string) {
	onRoll := map[membership.Node]bool{}
	for _, m := range l.members {
		if l.onRoll[m.Node] || slices.Contains(entries, entryOf(m.Addr)) {
			onRoll[m.Node] = true
		}
	}
	l.onRoll, l.wanted = onRoll, encodeMembers(l.members, onRoll)
	l.isDue = l.wanted != l.stored || !now.Before(l.checkAt)
}

// completeListing handles the result of a member's operation on the list of members. After an error
// or a conflict, the next read of the roll makes the list due again.
func (c *Core) completeListing(now time.Time, op operation, r Result) Effect {
	l := &c.member.lister
	switch {
	case r.Err != nil || c.state != Member:
	case l.onRoll == nil: // the read dates from before this node joined
	case op == relisting:
		l.stored, l.wasListed = l.writing, true
	default:
		if by, found := c.successorIn(now, decodeMembers(r.Record)); found {
			// The node leaves its entry on the roll, because its successor may have the same address.
			c.state = Done
			return Yield{To: by}
		}
		c.member.absence.isUnread = false
		l.stored, l.checkAt = r.Record.Owner, now.Add(relistEvery)
		l.wasListed = l.wasListed || l.stored == l.wanted
		if l.stored != l.wanted {
			l.writing = l.wanted
			return c.write(now, relisting, r.Record, successor(r.Record, l.writing))
		}
	}
	return nil
}

// HasSeenOnRoll reports whether the member n has been seen on the roll, and can therefore be
// expected to answer calls.
func (c *Core) HasSeenOnRoll(n membership.Node) bool { return c.member.lister.onRoll[n] }

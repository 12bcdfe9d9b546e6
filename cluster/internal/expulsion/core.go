package expulsion

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
)

const (
	// readsPerGrace is how often the record is read within Grace while links are broken. Several
	// reads can thus fail before this node has to stop.
	readsPerGrace = 7
	// attemptsPerTimeout is how often a request is attempted per Timeout if the store fails at once.
	attemptsPerTimeout = 20
)

// phase says what the core is doing.
type phase uint8

const (
	outside  phase = iota // this node hasn't joined, or has been downed
	watching              // the node reads the record regularly
	writing               // it does the same, and a write is in progress too
)

// Core keeps one node in agreement with the record of expelled members. It is not safe for
// concurrent use.
type Core struct {
	Settings
	view membership.View
	// broken is the number of reports of broken links between members that can still be downed.
	broken int
	// decidableAt is the time from which a side may decide about the links that are broken now. It is
	// zero if no link is broken.
	decidableAt time.Time

	phase   phase
	readAt  time.Time // when the next read is due
	failure error     // why the latest operation didn't show that this node may keep running, or nil
	// confirmedAt is the start of the latest operation that showed this node not to be expelled.
	confirmedAt time.Time

	record  lease.Record
	seenAt  time.Time // when this node first saw the current version of the record
	entries list      // the expelled members that the record lists
	held    bool      // whether the record is an ordinary lease with a holder, instead of a list of members

	// unrecorded lists the members that must be added to the record without a request.
	unrecorded list
	// exitingDue is when to list the Exiting members that are unreachable, or zero.
	exitingDue time.Time
	// rivals are the members that were lost while Exiting and aren't listed yet, oldest first.
	rivals []rival

	request  *Request // the pending request, or nil
	giveUpAt time.Time
	effects  []Effect
}

// New returns a core that has seen no view yet.
func New(s Settings) *Core { return &Core{Settings: s} }

// Step handles one input, and returns the effects to carry out.
func (c *Core) Step(now time.Time, in Input) []Effect {
	switch in := in.(type) {
	case ViewChanged:
		c.setView(now, in.View)
	case Request:
		c.request, c.giveUpAt = &in, now.Add(2*c.Lease.Timeout)
		c.readAt = now
		c.phase = min(c.phase, watching) // don't wait for an earlier write, which may hang
	case Done:
		if c.phase != outside {
			c.done(now, in)
		}
	}
	c.dropHarmlessRivals()
	switch stopAt := c.stopAt(); {
	case !stopAt.IsZero() && !now.Before(stopAt):
		c.phase = outside
		c.effects = nil // a node that stops must not go on to expel the others
		c.failure = cmp.Or(c.failure, errSlow)
		c.conclude(Unconfirmed{c.failure})
	case c.phase != outside && !now.Before(c.readAt):
		c.read(now)
	}
	effects := c.effects
	c.effects = nil
	return effects
}

// Next returns when a [Tick] is due. The zero time means never.
func (c *Core) Next() time.Time {
	stopAt := c.stopAt()
	if c.phase != outside && (stopAt.IsZero() || c.readAt.Before(stopAt)) {
		return c.readAt
	}
	return stopAt
}

// StoreErr returns the error of the latest operation if the store has failed while this node depends
// on it, because another side may expel the node. Otherwise it returns nil. Losing the lease to
// another node is no failure of the store.
func (c *Core) StoreErr() error {
	_, held := errors.AsType[*lease.HeldError](c.failure)
	if held || errors.Is(c.failure, lease.ErrChanged) || c.exposedAt().IsZero() {
		return nil
	}
	return c.failure
}

// stopAt returns when this node must stop unless the store confirms again that it isn't expelled,
// or the zero time. Another side can have expelled it only after both exposedAt and confirmedAt.
func (c *Core) stopAt() time.Time {
	exposedAt := c.exposedAt()
	switch {
	case c.phase == outside || exposedAt.IsZero():
		return time.Time{}
	case c.confirmedAt.After(exposedAt):
		return c.confirmedAt.Add(c.Grace)
	}
	return exposedAt.Add(c.Grace)
}

// exposedAt returns the time from which another side may expel this node, or the zero time.
func (c *Core) exposedAt() time.Time {
	if len(c.rivals) > 0 && (c.decidableAt.IsZero() || c.rivals[0].decidableAt.Before(c.decidableAt)) {
		return c.rivals[0].decidableAt
	}
	return c.decidableAt
}

func (c *Core) setView(now time.Time, v membership.View) {
	c.holdAges(now) // for members that the new view has removed
	c.noteDowned(now, v)
	before := c.broken
	c.view, c.broken = v, 0
	for _, r := range v.Reachability().Records() {
		if c.undecided(r.Observer) && c.undecided(r.Subject) {
			c.broken++
		}
	}
	switch {
	case c.broken == 0:
		c.decidableAt = time.Time{}
	case c.decidableAt.IsZero():
		c.decidableAt, c.readAt = now.Add(c.Timing.OrDefaults(activeMembers(v)).StableAfter), now
	}
	c.watchExiting(now)
	c.followRivals(now)
	switch self := v.SelfMember().Status; {
	case self == membership.Removed || self == membership.Down:
		c.phase = outside
	case c.phase == outside:
		c.phase, c.readAt = watching, now
	}
	// A request is outdated once a link has recovered, or one of its losers has been dealt with.
	settled := func(n membership.Node) bool { return !c.undecided(n) }
	if c.request != nil && (c.broken < before || slices.ContainsFunc(c.request.Losers, settled)) {
		c.conclude(Withdrawn{})
	}
}

func isActive(m membership.Member) bool { return m.Status.IsUp() || m.Status == membership.Leaving }

func activeMembers(v membership.View) (n int) {
	for _, m := range v.Members() {
		if isActive(m) {
			n++
		}
	}
	return n
}

// undecided reports whether n is a member that a downing decision can apply to.
func (c *Core) undecided(n membership.Node) bool {
	m, ok := c.view.Member(n)
	return ok && m.Status != membership.Down && m.Status != membership.Exiting
}

// conclude emits an effect that ends the pending request, if there is one.
func (c *Core) conclude(e Effect) { c.request, c.effects = nil, append(c.effects, e) }

// read starts a read, and schedules the next one. Reads may overlap, because the results of a slow
// store would otherwise be too far apart to keep this node running.
func (c *Core) read(now time.Time) {
	c.readAt = now.Add(c.Lease.RenewEvery)
	if !c.exposedAt().IsZero() {
		c.readAt = now.Add(c.Grace / readsPerGrace)
	}
	c.effects = append(c.effects, Read{Op{began: now}})
}

// write replaces the Owner of the record that was just read. If the owner is a node that holds the
// lease as a lock, it never renews the lease, so the TTL must outlast ReleaseAfter.
func (c *Core) write(now time.Time, owner string) {
	next := lease.Record{Version: c.record.Version + 1, Owner: owner, Token: c.record.Token + 1, TTL: c.ReleaseAfter + c.Lease.TTL}
	c.phase = writing
	c.effects = append(c.effects, Write{Op{began: now, writes: true}, c.record, next})
}

// done handles the outcome of an operation.
func (c *Core) done(now time.Time, d Done) {
	if d.Op.writes {
		c.phase = watching
	}
	c.failure = d.Err
	switch retryAt := now.Add(c.Lease.Timeout / attemptsPerTimeout); {
	case d.Err == nil:
		c.remember(now, d.Record)
		c.act(now, d.Op)
	case c.request == nil || c.phase == writing:
	case !now.Before(c.giveUpAt):
		c.conclude(Refused{d.Err})
	case retryAt.Before(c.readAt):
		c.readAt = retryAt
	}
}

// remember makes r the current record.
func (c *Core) remember(now time.Time, r lease.Record) {
	if r != c.record {
		entries, isList := parseList(r.Owner, now)
		c.record, c.seenAt, c.entries, c.held = r, now, entries, !isList
	}
	c.holdAges(now)
}

// holdAges keeps the entries of members from aging until those members have been removed.
func (c *Core) holdAges(now time.Time) {
	for _, m := range c.listed() {
		c.entries[c.entries.index(idOf(m.Node))].since = now
	}
}

// listed returns the members that the record lists.
func (c *Core) listed() (members []membership.Member) {
	if len(c.entries) == 0 {
		return nil
	}
	for _, m := range c.view.Members() {
		if c.entries.index(idOf(m.Node)) >= 0 {
			members = append(members, m)
		}
	}
	return members
}

// expelled returns the members that this node must down according to the record.
//
// The winners may never have heard of a node that was still joining, so its absence from the list
// doesn't show that it belongs to them. It stops with the last active member that it knows.
// Otherwise it would become the leader, make itself Up, and continue beside the winners.
func (c *Core) expelled() []membership.Node {
	var expelled []membership.Node
	for _, m := range c.listed() {
		if c.undecided(m.Node) || m.Node == c.Self {
			expelled = append(expelled, m.Node)
		}
	}
	if len(expelled) == 0 || c.view.SelfMember().UpNumber > 0 || slices.Contains(expelled, c.Self) {
		return expelled
	}
	remains := func(m membership.Member) bool {
		return isActive(m) && !slices.Contains(expelled, m.Node) && m.UpNumber > 0
	}
	if !slices.ContainsFunc(c.view.Members(), remains) {
		expelled = append(expelled, c.Self)
		slices.SortFunc(expelled, membership.Node.Compare)
	}
	return expelled
}

// act decides what follows from the record that op has just read or written.
func (c *Core) act(now time.Time, op Op) {
	holder := c.holder(op)
	if holder != "" && !c.reaches(holder) {
		c.failure = &lease.HeldError{Owner: holder} // that node may have downed this one
	} else if op.began.After(c.confirmedAt) {
		c.confirmedAt = op.began
	}
	c.noteExiting(now)
	c.unrecorded = slices.DeleteFunc(c.unrecorded, func(e entry) bool { return holder != "" || c.entries.index(e.id) >= 0 })
	switch expelled := c.expelled(); {
	case len(expelled) > 0:
		// This is how a request succeeds. It also ends a request whose own side has a listed member.
		c.conclude(Expelled{expelled})
	case c.phase == writing:
	case c.request == nil && len(c.unrecorded) > 0:
		c.write(now, c.with(now, holder, nil))
	case c.request == nil:
		c.release(now, holder)
	case holder != "" && holder != c.Self.String():
		c.conclude(Refused{&lease.HeldError{Owner: holder}})
	case holder != "" && op.writes:
		c.conclude(Expelled{c.request.Losers})
	case slices.ContainsFunc(c.request.Losers, c.OutOfContact):
		c.conclude(Refused{errTooLate})
	case c.mayBeUnknownTo(c.request.Losers):
		c.conclude(Refused{errNeverUp})
	default:
		c.write(now, c.with(now, holder, c.request.Losers))
	}
}

// mayBeUnknownTo reports whether the losers may have won already, without listing any of the members
// that remain on this side. They can only be relied on to know the members that have been Up.
func (c *Core) mayBeUnknownTo(losers []membership.Node) bool {
	loserWasUp := false
	for _, m := range c.view.Members() {
		switch {
		case m.UpNumber == 0 || !c.undecided(m.Node):
		case slices.Contains(losers, m.Node):
			loserWasUp = true
		default:
			return false
		}
	}
	return loserWasUp
}

// holder returns the owner that may still hold the lease as a lock, or "".
func (c *Core) holder(op Op) string {
	// Measure up to the start of the operation. If the result was delayed, the holder may have renewed
	// the lease since it was read.
	if !c.held || op.began.Sub(c.seenAt) >= c.record.TTL || c.HasStopped(c.record.Owner) {
		return ""
	}
	return c.record.Owner
}

// reaches reports whether holder is a member with a working link to this node. Such a member tells
// this node if it downs it.
func (c *Core) reaches(holder string) bool {
	reach := c.view.Reachability()
	return slices.ContainsFunc(c.view.Members(), func(m membership.Member) bool {
		return m.Node.String() == holder && reach.Status(c.Self, m.Node) == membership.Reachable && reach.Status(m.Node, c.Self) == membership.Reachable
	})
}

// recent returns the entries that must stay in the record.
func (c *Core) recent(now time.Time) list {
	return slices.DeleteFunc(slices.Clone(c.entries), func(e entry) bool { return now.Sub(e.since) >= c.ReleaseAfter })
}

// with returns the Owner of a record that also lists the losers and the unrecorded members.
//
// If the list would be too long, this node holds the lease instead, which keeps all other sides out
// without naming them. It can't return to a list before the lease has expired, because the list
// would lack the members that were downed meanwhile.
func (c *Core) with(now time.Time, holder string, losers []membership.Node) string {
	entries := c.recent(now)
	for _, e := range c.unrecorded {
		entries = append(entries, entry{e.id, now})
	}
	for _, n := range losers {
		entries = append(entries, entry{idOf(n), now})
	}
	owner := entries.format(now)
	if holder != "" || len(owner) > ownerMax {
		return c.Self.String()
	}
	return owner
}

// release empties a record that has served its purpose. A node measures the age of a record from its
// own first read. So a node that starts later would otherwise respect an expired lock for another
// TTL, and could expel nobody meanwhile. Obsolete entries would likewise use up the list's capacity.
func (c *Core) release(now time.Time, holder string) {
	if c.record.Owner != "" && holder == "" && len(c.recent(now)) == 0 {
		c.write(now, "")
	}
}

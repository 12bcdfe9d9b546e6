package crashloop

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/gossip"
)

const (
	reporterName = "crash-loops"
	// receiptWithin is the longest time that attempts wait for other members to acknowledge a round
	// of announcements.
	receiptWithin = 250 * time.Millisecond
	// witnesses is how many members must have received the announcement of an attempt before the
	// attempt starts. The copies for the others are in transit by then, and waiting for those would
	// let the most distant member set the pace.
	witnesses = 2
	// gatherFor is how long the report of a finished attempt is delayed, so that it can be batched
	// with further changes.
	gatherFor = 10 * time.Millisecond
	// expireEvery is how often an active guard checks whether it is still needed.
	expireEvery = 30 * time.Second
)

// Start connects this node's crash-loop guard to the other members. The cluster calls it once, and
// then reports each change with [Guard.MembersChanged] and [Guard.SetSuspects]. firstDelay is the
// initial delay for work that is blamed for a crash. If it is negative, the guard stays off and
// discards the reports of other members.
func (g *Guard) Start(firstDelay time.Duration) error {
	pid, err := access.Spawner(g.sys).Spawn(reporterName, func() actor.Actor {
		return &reporter{guard: g, links: map[membership.Node]*link{}}
	})
	if err != nil || firstDelay < 0 {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.reporter, g.ledger, g.open = pid, newLedger(firstDelay), map[string]*Attempt{}
	return nil
}

// reporter is the actor that tells the other members which work this node begins and finishes, so
// that they know what to blame if the node crashes. It also receives their reports. Only one round
// of announcements is in flight, so a busy node sends larger reports, not more.
type reporter struct {
	guard *Guard
	links map[membership.Node]*link

	// round opens when other members have acknowledged this node's latest report of work that it is
	// about to begin, or when the wait for them times out. The work may then start. It is nil if no
	// acknowledgement is awaited.
	round *actor.Latch
	// awaited holds a latch for each member whose acknowledgement this node waits for before it
	// begins the work that it has announced. The latch opens when the announcement is delivered.
	awaited []*actor.Latch
}

// link tracks the reports that have been sent to one member.
type link struct {
	seq     uint64 // the sequence number of the latest report sent
	current bool   // whether the member has been sent all changes so far
	// receipt opens when the member has received the latest report for which this node requested an
	// acknowledgement. It is nil if none was requested.
	receipt *actor.Latch
}

// Messages that the reporter sends to itself. roundOverdue and expiryDue also serve as timer keys.
type (
	receiptArrived struct{}
	roundOverdue   struct{}
	expiryDue      struct{}
)

func (r *reporter) Receive(ctx *actor.Context) {
	g := r.guard
	switch m := ctx.Message().(type) {
	case report:
		r.received(ctx, m)
	case reportSoon:
		ctx.After(gatherFor, reportNow{})
	case reportNow:
		r.send(ctx)
	case receiptArrived:
		if arrived := slices.DeleteFunc(slices.Clone(r.awaited), isPending); len(arrived) >= min(witnesses, len(r.awaited)) {
			r.endRound(ctx)
		}
	case roundOverdue:
		r.endRound(ctx)
	case expiryDue:
		g.expire(ctx.Now())
	default:
		ctx.Unhandled()
	}
	g.mu.Lock()
	active := g.updateActive()
	g.mu.Unlock()
	if active && !ctx.HasTimer(expiryDue{}) {
		ctx.AfterKey(expiryDue{}, expireEvery, expiryDue{})
	}
}

// PostStop turns the crash-loop guard off. Otherwise work would wait for the stopped reporter to
// announce it to the other members.
func (r *reporter) PostStop(*actor.Context) {
	g := r.guard
	g.mu.Lock()
	waiting := g.announced
	g.reporter, g.ledger, g.announced = actor.PID{}, newLedger(0), nil
	g.updateActive()
	g.mu.Unlock()
	for _, latch := range []*actor.Latch{r.round, waiting} {
		if latch != nil {
			latch.Open()
		}
	}
}

func (r *reporter) received(ctx *actor.Context, m report) {
	from, g := ctx.Sender().Location(), r.guard
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.reporter.IsZero() {
		g.ledger.received(ctx.Now(), membership.Node{Addr: from.Addr, UID: from.UID}, m)
	}
}

func isPending(receipt *actor.Latch) bool { return receipt != nil && !receipt.IsOpen() }

// send reports to the other members which items of work have begun, ended or been blamed for a
// crash since the last report. It does nothing while earlier announcements of work await
// acknowledgement; endRound then triggers it again.
func (r *reporter) send(ctx *actor.Context) {
	if r.round != nil {
		return
	}
	g := r.guard
	g.mu.Lock()
	v := g.view
	members := r.reachable(v, g.suspects)
	changes, header := g.unsent, report{Crashes: g.ledger.recentCrashes(ctx.Now())}
	r.round, g.unsent, g.announced = g.announced, nil, nil
	var everything []change
	if slices.ContainsFunc(members, func(m membership.Member) bool { return !r.links[m.Node].current }) {
		everything = g.ledger.allBlamed(ctx.Now())
		for e := g.byAge.Front(); e != nil; e = e.Next() {
			everything = append(everything, e.Value.(*Attempt).begun)
		}
	}
	g.mu.Unlock()

	// Only a few nodes send a report that contains nothing but crashes, so that a crash doesn't
	// open connections between all pairs of members.
	passesAlert := len(header.Crashes) > 0 && slices.Contains(gossip.Observers(v, ""), v.Self)
	for _, m := range members {
		switch l := r.links[m.Node]; {
		case l.current && len(changes) > 0:
			r.sendTo(ctx, m.Node, header, changes)
		case !l.current && (l.seq > 0 || len(everything) > 0 || passesAlert && !m.Status.IsUp()):
			r.sendTo(ctx, m.Node, header, everything)
		}
	}
	if len(r.awaited) > 0 {
		ctx.AfterKey(roundOverdue{}, receiptWithin, roundOverdue{})
	} else {
		r.endRound(ctx)
	}
}

// reachable updates r.links to match the view v. It returns the members to send reports to: all
// others that are not exiting, down or listed in silent.
func (r *reporter) reachable(v membership.View, silent []membership.Node) (members []membership.Member) {
	maps.DeleteFunc(r.links, func(n membership.Node, _ *link) bool {
		_, isMember := v.Member(n)
		return !isMember
	})
	for _, m := range v.Members() {
		if m.Node == v.Self || m.Status >= membership.Exiting {
			continue
		}
		if r.links[m.Node] == nil {
			r.links[m.Node] = &link{}
		}
		if slices.Contains(silent, m.Node) {
			// The member may lose reports while it is suspected, so send it the full state when it
			// answers again.
			r.links[m.Node].current = false
		} else {
			members = append(members, m)
		}
	}
	return members
}

// sendTo sends changes to the member n, with m as the header of each report. If the changes
// announce work that waits until other members know of it, sendTo also requests a delivery receipt.
func (r *reporter) sendTo(ctx *actor.Context, n membership.Node, m report, changes []change) {
	g, l := r.guard, r.links[n]
	to := g.sys.RefOf(actor.Location{System: g.sys.Name(), Addr: n.Addr, UID: n.UID, Path: ctx.Self().Path()})
	for _, part := range split(changes) {
		if l.current {
			m.Previous = l.seq
		}
		l.seq++
		m.Seq, m.Changes = l.seq, part
		l.current = to.Offer(m, ctx.Self()) == nil
		if !l.current {
			return
		}
	}
	// Don't wait for a member that hasn't acknowledged an earlier report. It is slow, and might
	// delay every announcement.
	if r.round == nil || isPending(l.receipt) {
		return
	}
	// The receipt comes from remoting, so a member whose release doesn't know the report sends it too.
	l.receipt = access.Direct.Receipt(to)
	r.awaited = append(r.awaited, l.receipt)
	l.receipt.Notify(func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.notify(receiptArrived{})
	})
}

// endRound stops waiting for other members to acknowledge the work that this node has announced,
// which lets that work begin. It then triggers a report of the changes that have accumulated in the
// meantime.
func (r *reporter) endRound(ctx *actor.Context) {
	if r.round == nil {
		return
	}
	ctx.CancelKey(roundOverdue{})
	r.round.Open()
	r.round, r.awaited = nil, nil
	ctx.Tell(ctx.Self(), reportNow{})
}

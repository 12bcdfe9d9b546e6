package downing

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Resolver follows the views of one node and asks a strategy when a decision is due. It
// has no clock and no lock; its owner drives it. Create one with [NewResolver]. It is not
// safe for concurrent use.
//
// Resolver is for Troupe's own packages. It keeps working, but programs don't need it.
type Resolver struct {
	strategy   Strategy
	seen       assessment
	began      time.Time // when the first pair broke
	stable     time.Time // when a decision is due; zero: no pair is broken
	unseenAt   time.Time // the latest change that restarts the wait once a survivor has seen it; zero: none
	selfDownAt time.Time // when this node goes down whatever else changes; zero: it may still survive
	unstable   time.Time // when the wait ends if links keep changing
	flapped    bool      // a link has recovered since the first change
	history    history   // of this wait
	due        bool      // a decision is due, but another node must make it
	lease      leasing
	askedFor   []membership.Node // the ended members for which the lease was last requested
	// fresh has the members that are cut off but don't count, and since when.
	fresh map[membership.Node]time.Time
}

// NewResolver returns a resolver that hasn't seen any view yet.
func NewResolver(s Strategy) *Resolver { return &Resolver{strategy: s} }

// Next returns when to call [Resolver.Step] even if the view doesn't change. The zero time
// means never.
func (r *Resolver) Next() time.Time {
	return earliest(r.lease.next(), r.nextDecision())
}

// earliest returns the earlier of two times. The zero time means never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

func (r *Resolver) nextDecision() time.Time {
	if r.lease.phase == leaseAsked || r.due && !r.flapped {
		return time.Time{} // the answer, or becoming the leader, triggers the next step
	}
	at := earliest(r.stable, r.selfDownAt)
	if r.lease.phase == leaseLater && at.Before(r.lease.at) {
		at = r.lease.at
	}
	if r.flapped && (r.due || r.unstable.Before(at)) {
		return r.unstable
	}
	return at
}

// Step handles the current view and returns a decision that the node must carry out now:
// it declares all members in Down dead, itself last. Only the leader, as this node sees
// it, decides to down others. But each member that counts decides on its own to go down
// with its side, since the leader may be dead or cut off by then.
func (r *Resolver) Step(now time.Time, v membership.View) Decision {
	if r.lease.free(now, v) {
		return Decision{Verdict: FreeLease, Why: "the members declared dead have been gone for long enough"}
	}
	before := r.seen
	r.seen = r.assess(v)
	g := r.seen.graph
	if _, off := r.strategy.(Off); !off && g.has(v.Self) && before.leavesBehind(v) {
		r.reset()
		return Decision{Verdict: DownOwn, Down: []membership.Node{v.Self}, Why: "all members that count have gone down"}
	}
	if g.whole() || !g.has(v.Self) {
		r.reset()
		return Decision{}
	}
	r.noteFresh(now, g)
	if r.lease.phase == leaseAsked {
		return Decision{} // wait for the answer
	}
	timing := r.strategy.Timing()
	if r.stable.IsZero() {
		r.began, r.unstable = now, now.Add(timing.unstableAfter(len(r.seen.counted)))
	}
	r.flapped = r.flapped || timing.UnstableFor >= 0 && len(g.recovered(before)) > 0
	r.history = r.history.with(r.seen.pairs)
	r.prolong(now, v, before)
	switch {
	case !r.seen.cannotSurvive:
		r.selfDownAt = time.Time{}
	case r.selfDownAt.IsZero():
		r.selfDownAt = now.Add(timing.stableAfter(len(r.seen.counted)))
	}
	if r.flapped && !now.Before(r.unstable) {
		if d := r.endInstability(now, v); d.Verdict != Nothing {
			r.reset()
			return d
		}
	}
	if now.Before(earliest(r.stable, r.selfDownAt)) {
		return Decision{}
	}
	return r.decide(now, v)
}

// firstReports is the part of StableAfter in which the first reports about one fault arrive.
const firstReports = 5

// prolong restarts the wait after a change. A losing node restarts only when a survivor has seen the change,
// because the survivors decide without the reports that don't reach them. In a large cluster, a node that is cut off
// monitors further members whenever it has reported the previous ones, and would otherwise outlive the removal margin.
func (r *Resolver) prolong(now time.Time, v membership.View, before assessment) {
	wait := r.strategy.Timing().stableAfter(len(r.seen.counted))
	if r.stable.IsZero() || r.seen.delays(before, r.seen.graph) {
		r.unseenAt = now
		if now.Sub(r.began) <= wait/firstReports || !r.seen.keepsLosing(before) {
			r.stable, r.due, r.unseenAt = now.Add(wait), false, time.Time{}
		}
	}
	if !r.unseenAt.IsZero() && slices.ContainsFunc(r.seen.survivors, v.Seen) {
		r.stable, r.due, r.unseenAt = r.unseenAt.Add(wait), false, time.Time{}
	}
}

// endInstability decides about links that have kept breaking and recovering. A member of a majority
// that was connected throughout downs nobody, and waits as after a new fault. Every other member stops.
func (r *Resolver) endInstability(now time.Time, v membership.View) Decision {
	outside, steady := r.history.steadyMajority(r.strategy, v)
	switch {
	case !steady:
		return r.seen.graph.downAll("links have come and gone for too long")
	case slices.Contains(outside, v.Self):
		return Decision{Verdict: DownOwn, Down: []membership.Node{v.Self}, Why: "the links of this node have come and gone for too long"}
	}
	r.unstable, r.flapped, r.history = now.Add(r.strategy.Timing().unstableAfter(len(r.seen.counted))), false, r.seen.pairs
	return Decision{}
}

// decide makes the decision that is due, if it is up to this node.
func (r *Resolver) decide(now time.Time, v membership.View) Decision {
	d, leads := r.seen.decision, responsible(v)
	switch {
	case d.Verdict == AskLease && r.lease.ask(now, r.strategy, v, leads):
	case d.Verdict == AskLease:
		return Decision{}
	case !leads && !(slices.Contains(d.Down, v.Self) && slices.Contains(r.seen.counted, v.Self)):
		r.due = true
		return Decision{}
	}
	if now.Before(r.stable) {
		// This node can't survive. What becomes of the others is still open, also of those that
		// would go down with it by now.
		d.Down = []membership.Node{v.Self}
	}
	// The effect will show in later views. If there is none, decide again.
	r.restart(now, len(r.seen.counted))
	if d.Verdict == DownOthers {
		d.Down = slices.DeleteFunc(slices.Clone(d.Down), func(n membership.Node) bool {
			since, fresh := r.fresh[n]
			return fresh && now.Before(since.Add(r.strategy.Timing().stableAfter(len(r.seen.counted))))
		})
	}
	return d
}

// noteFresh records since when members that don't count have been cut off. They don't
// delay a decision, but they must not be downed any sooner than other members.
func (r *Resolver) noteFresh(now time.Time, g *graph) {
	fresh := map[membership.Node]time.Time{}
	for i, m := range g.members {
		if g.counts[i] || len(g.broken[i]) == 0 {
			continue
		}
		fresh[m.Node] = now
		if since, known := r.fresh[m.Node]; known {
			fresh[m.Node] = since
		}
	}
	r.fresh = fresh
}

func (r *Resolver) restart(now time.Time, members int) {
	timing := r.strategy.Timing()
	r.stable, r.unstable, r.selfDownAt = now.Add(timing.stableAfter(members)), now.Add(timing.unstableAfter(members)), time.Time{}
	r.flapped, r.due, r.history, r.unseenAt = false, false, r.seen.pairs, time.Time{}
}

func (r *Resolver) reset() {
	r.stable, r.unstable, r.flapped, r.due = time.Time{}, time.Time{}, false, false
	r.fresh, r.selfDownAt, r.unseenAt, r.history = nil, time.Time{}, time.Time{}, nil
	r.lease.giveUp()
}

// responsible reports whether the viewing node decides for those it can talk to.
func responsible(v membership.View) bool {
	leader, ok := v.Leader()
	return ok && leader.Node == v.Self && leader.Status != membership.Joining
}

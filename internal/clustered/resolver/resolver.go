package resolver

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/linkgraph"
)

// Resolver tracks one node's views of the cluster, determines when a downing decision is due, and
// obtains that decision from a [downing.Strategy]. It has no clock or timers; its owner passes in the
// current time. Create one with [New]. It is not safe for concurrent use.
type Resolver struct {
	strategy downing.Strategy
	seen     assessment
	began    time.Time // when this node saw the first broken link of the current fault
	stable   time.Time // when the downing decision is due, or zero if no link is broken
	// unseenAt is used on the losing side of a partition. It is the time of the latest change of
	// the view that this node has seen but the surviving side hasn't, or zero. Once a survivor has
	// seen the change, the wait for a downing decision restarts from that time.
	unseenAt time.Time
	// selfDownAt is the time at which this node downs itself even if the view keeps changing. It is
	// zero while the node may still survive.
	selfDownAt time.Time
	unstable   time.Time // deadline for a decision if links keep breaking and recovering
	flapped    bool      // whether a link has recovered during the wait for a decision
	history    history   // all links that were broken during the wait for a decision
	due        bool      // a downing decision is due, but this node isn't the one to make it
	lease      leasing
	// askedFor lists the members, all proven dead, that this node wanted to down when it last
	// requested the downing lease. It prevents a second request for the same members.
	askedFor []membership.Node
	// cutOffJoiners maps each Joining or WeaklyUp member that the strategy would down to the time
	// since which that has been so.
	cutOffJoiners map[membership.Node]time.Time
}

// New returns a resolver that hasn't seen any view yet.
func New(s downing.Strategy) *Resolver { return &Resolver{strategy: s} }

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
		return time.Time{} // the lease's answer or a new view triggers the next step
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

// Step handles the current view, and returns the decision that this node must carry out, or the
// zero Decision. The caller declares all members in Decision.Down dead, itself last.
//
// Only the leader in this node's view decides to down another side. However, every active member of
// a losing side decides for itself to go down, because its leader may be dead or cut off by then.
// So does a member that isn't active, if it has lost all active members.
func (r *Resolver) Step(now time.Time, v membership.View) downing.Decision {
	if r.lease.free(now, v) {
		return downing.Decision{Verdict: downing.FreeLease, Why: "the members declared dead have been gone for long enough"}
	}
	before := r.seen
	r.seen = r.assess(v)
	g := r.seen.graph
	if _, off := r.strategy.(downing.Off); !off && g.Has(v.Self) && before.leavesBehind(v) {
		r.reset()
		return downing.Decision{Verdict: downing.DownOwn, Down: []membership.Node{v.Self}, Why: "all members that count have gone down"}
	}
	if g.Whole() || !g.Has(v.Self) {
		r.reset()
		return downing.Decision{}
	}
	r.trackCutOffJoiners(now, g)
	if r.lease.phase == leaseAsked {
		return downing.Decision{} // wait for the answer to the lease request
	}
	timing := r.strategy.Timing()
	if r.stable.IsZero() {
		r.began, r.unstable = now, now.Add(unstableAfter(timing, len(r.seen.counted)))
	}
	r.flapped = r.flapped || timing.UnstableFor >= 0 && len(recovered(g, before)) > 0
	r.history = r.history.with(r.seen.pairs)
	r.prolong(now, v, before)
	switch {
	case !r.seen.cannotSurvive:
		r.selfDownAt = time.Time{}
	case r.selfDownAt.IsZero():
		r.selfDownAt = now.Add(stableAfter(timing, len(r.seen.counted)))
	}
	if r.flapped && !now.Before(r.unstable) {
		if d := r.endInstability(now, v); d.Verdict != downing.Nothing {
			r.reset()
			return d
		}
	}
	if now.Before(earliest(r.stable, r.selfDownAt)) {
		return downing.Decision{}
	}
	return r.decide(now, v)
}

// firstReports is a divisor: the initial reports of unreachability after one network fault are
// expected within StableAfter/firstReports. In that period, they restart the wait for a downing
// decision even on the losing side of a partition.
const firstReports = 5

// prolong restarts the wait for a downing decision if the view v differs in a relevant way from
// before, the previous assessment of the cluster.
//
// A node on the losing side of a partition must stop before the surviving side takes over its work.
// The survivors restart their own wait only for changes that reach them. So, except at the very
// beginning of the wait, a losing node restarts it only once a survivor has seen the change.
//
// For example, an isolated node in a large cluster keeps picking new members to monitor, and finds
// each of them unreachable. If each finding restarted its wait, the node would still be running
// after the removal margin.
func (r *Resolver) prolong(now time.Time, v membership.View, before assessment) {
	wait := stableAfter(r.strategy.Timing(), len(r.seen.counted))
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

// endInstability decides what to do when links have kept breaking and recovering for too long. If
// this node belongs to a majority that was connected throughout, it downs nobody and starts a new
// wait. A node outside that majority downs itself. If there is no such majority, all members are
// downed.
func (r *Resolver) endInstability(now time.Time, v membership.View) downing.Decision {
	outside, steady := r.history.steadyMajority(r.strategy, v)
	switch {
	case !steady:
		return downAll(r.seen.graph, "links have been unstable for too long")
	case slices.Contains(outside, v.Self):
		return downing.Decision{Verdict: downing.DownOwn, Down: []membership.Node{v.Self}, Why: "the links of this node have been unstable for too long"}
	}
	r.unstable, r.flapped, r.history = now.Add(unstableAfter(r.strategy.Timing(), len(r.seen.counted))), false, r.seen.pairs
	return downing.Decision{}
}

// decide returns the downing decision that has become due. It returns the zero Decision if another
// node is responsible, or if this node must wait before it requests the lease.
func (r *Resolver) decide(now time.Time, v membership.View) downing.Decision {
	d, leads := r.seen.decision, responsible(v)
	switch {
	case d.Verdict == downing.AskLease && r.lease.ask(now, r.strategy, v, d.Otherwise, leads):
	case d.Verdict == downing.AskLease:
		return downing.Decision{}
	case !leads && slices.Contains(d.Down, v.Self) && r.seen.graph.IsStranded():
		// The wait may have begun with an earlier fault between other members.
		if due := r.cutOffJoiners[v.Self].Add(stableAfter(r.strategy.Timing(), len(r.seen.counted))); now.Before(due) {
			r.stable, r.due = due, false
			return downing.Decision{}
		}
		d.Down = []membership.Node{v.Self}
	case !leads && !(slices.Contains(d.Down, v.Self) && slices.Contains(r.seen.counted, v.Self)):
		r.due = true
		return downing.Decision{}
	}
	if now.Before(r.stable) {
		// The view isn't stable yet. It is certain that this node can't survive, but the outcome
		// for all other members may still change, so down only this node.
		d.Down = []membership.Node{v.Self}
	}
	// Restart the wait, so that the decision is repeated if later views show that it had no effect.
	r.restart(now, len(r.seen.counted))
	if d.Verdict == downing.DownOthers {
		d.Down = slices.DeleteFunc(slices.Clone(d.Down), func(n membership.Node) bool {
			since, joiner := r.cutOffJoiners[n]
			return joiner && now.Before(since.Add(stableAfter(r.strategy.Timing(), len(r.seen.counted))))
		})
	}
	return d
}

// trackCutOffJoiners records since when the strategy would down each Joining or WeaklyUp member.
// Such members don't delay a decision, but each of them is still allowed StableAfter to recover
// before it is downed.
func (r *Resolver) trackCutOffJoiners(now time.Time, g *linkgraph.Graph) {
	cutOffJoiners := map[membership.Node]time.Time{}
	for i, m := range g.Members {
		if g.Counts[i] || !slices.Contains(r.seen.decision.Down, m.Node) {
			continue
		}
		cutOffJoiners[m.Node] = now
		if since, known := r.cutOffJoiners[m.Node]; known {
			cutOffJoiners[m.Node] = since
		}
	}
	r.cutOffJoiners = cutOffJoiners
}

func (r *Resolver) restart(now time.Time, members int) {
	timing := r.strategy.Timing()
	r.stable, r.unstable, r.selfDownAt = now.Add(stableAfter(timing, members)), now.Add(unstableAfter(timing, members)), time.Time{}
	r.flapped, r.due, r.history, r.unseenAt = false, false, r.seen.pairs, time.Time{}
}

func (r *Resolver) reset() {
	r.stable, r.unstable, r.flapped, r.due = time.Time{}, time.Time{}, false, false
	r.cutOffJoiners, r.selfDownAt, r.unseenAt, r.history = nil, time.Time{}, time.Time{}, nil
	r.lease.giveUp()
}

// responsible reports whether v.Self makes the downing decisions for its side: it is the leader,
// and isn't still Joining.
func responsible(v membership.View) bool {
	leader, ok := v.Leader()
	return ok && leader.Node == v.Self && leader.Status != membership.Joining
}

// downAll returns the decision that downs every member of g.
func downAll(g *linkgraph.Graph, why string) downing.Decision {
	d := downing.Decision{Verdict: downing.DownAll, Why: why}
	for _, m := range g.Members {
		d.Down = append(d.Down, m.Node)
	}
	return d
}

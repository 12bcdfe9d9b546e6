package main

var downing = area{
	name:   "downing",
	checks: []check{downingTests, cutSim, chaos},
	mutants: []mutant{{
		name: "leaving-side-asks-first", file: "internal/clustered/resolver/lease.go",
		old:    "return m.Status.IsUp()",
		new:    "return m.Status != membership.Down",
		breaks: "a member that is cut off while it leaves expels all others",
	}, {
		name: "lone-oldest-forgets-the-downed", file: "cluster/downing/strategy.go",
		old:    `others+len(g.Downed) < 2`,
		new:    `others < 2`,
		breaks: "an oldest member that loses its links one by one survives beside the others",
	}, {
		name: "ignores-links-of-joiners", file: "internal/clustered/resolver/assessment.go",
		old:    `slices.EqualFunc(s.graph.Broken, o.graph.Broken, slices.Equal[[]int])`,
		new:    `slices.Equal(s.pairs, o.pairs)`,
		breaks: "both sides survive a partition during a join",
	}, {
		name: "joining-node-decides", file: "internal/clustered/resolver/resolver.go",
		old:    `return ok && leader.Node == v.Self && leader.Status != membership.Joining`,
		new:    `return ok && leader.Node == v.Self`,
		breaks: "a node that was never Up declares others dead",
	}, {
		name: "joiner-outlives-the-cluster", file: "internal/clustered/resolver/assessment.go",
		old:    `return downed && len(s.counted) > 1`,
		new:    `return downed && len(s.counted) < 0`,
		breaks: "a joining node continues alone after all members were downed, although some of them still run",
	}, {
		name: "losing-member-waits-for-its-leader", file: "internal/clustered/resolver/resolver.go",
		old:    `case !leads && !(slices.Contains(d.Down, v.Self) && slices.Contains(r.seen.counted, v.Self)):`,
		new:    `case !leads:`,
		breaks: "a member of the losing side stays up if its leader is gone",
	}, {
		name: "both-halves-go-on", file: "cluster/downing/strategy.go",
		old:    `return own > others || own == others && lowest`,
		new:    `return own >= others || lowest`,
		breaks: "both sides of an evenly split cluster survive",
	}, {
		name: "leaving-member-counts-when-worse", file: "cluster/downing/strategy.go",
		old:    `case set[i] && g.Counts[i] && m.Status != membership.Leaving:`,
		new:    `case set[i] && g.Counts[i]:`,
		breaks: "a leaving member counts towards the majority, although the other side may see it as gone",
	}, {
		name: "joiner-of-the-other-side-does-not-count", file: "cluster/downing/strategy.go",
		old:    `case !set[i] && counted:`,
		new:    `case !set[i] && counted && g.Counts[i]:`,
		breaks: "a member that may already be Up on the other side isn't counted there",
	}, {
		name: "quorum-of-one-too-many", file: "cluster/downing/strategy.go",
		old:    `if g.Total() > 2*quorum-1 {`,
		new:    `if g.Total() > 2*quorum {`,
		breaks: "with twice as many members as the quorum both halves survive",
	}, {
		name: "oldest-of-two-is-alone", file: "cluster/downing/strategy.go",
		old:    `own == 1 && g.Total()-own >= 2 {`,
		new:    `own == 1 && g.Total()-own >= 1 {`,
		breaks: "in a partitioned cluster of two, the younger member survives, and the oldest may too",
	}, {
		name: "recovered-links-are-forgotten", file: "internal/clustered/resolver/resolver.go",
		old:    `r.history = r.history.with(r.seen.pairs)`,
		new:    `r.history = r.seen.pairs`,
		breaks: "a majority carries on although it is connected only at the deadline",
	}, {
		name: "flapping-member-carries-on", file: "internal/clustered/resolver/resolver.go",
		old:    `case slices.Contains(outside, v.Self):`,
		new:    `case len(outside) == 0:`,
		breaks: "a member outside of the steady majority never stops while its links keep changing",
	}, {
		name: "steady-majority-ignores-the-lease", file: "internal/clustered/resolver/steady.go",
		old:    `case downing.KeepMajority, downing.StaticQuorum, downing.KeepOldest:`,
		new:    `case downing.KeepMajority, downing.StaticQuorum, downing.KeepOldest, downing.LeaseMajority:`,
		breaks: "a majority carries on without the lease, which a minority may have won",
	}, {
		name: "lease-back-before-the-dead-are-gone", file: "internal/clustered/resolver/lease.go",
		old:    `if len(l.awaited) == 0 && l.at.IsZero() {`,
		new:    `if l.at.IsZero() {`,
		breaks: "the lease is released while nodes that were declared dead may still ask for it",
	}},
}

package main

import "time"

var (
	rollTests = check{"./cluster/internal/roll", time.Minute}
	rollSim   = scenarios(1, "TestARejectedFirstSeedWaitsForItsCluster|TestNoClusterFormsBesideARunningOne")
)

var roll = area{
	name:   "roll",
	checks: []check{rollTests},
	mutants: []mutant{{
		name: "forms-without-a-call", file: "cluster/internal/roll/caller.go",
		old:    `c.caller.unanswered >= c.callFor() && `,
		new:    ``,
		breaks: "a rejected first seed forms a second cluster",
	}, {
		name: "ignores-a-replica", file: "cluster/internal/roll/caller.go",
		old:    `case listed > 0:`,
		new:    `case listed > 1:`,
		breaks: "a second replica forms a cluster beside the first",
	}, {
		name: "ignores-the-network", file: "cluster/internal/roll/caller.go",
		old:    ` && c.caller.search.isOver()`,
		new:    ``,
		breaks: "a node claims the roll of members that have an old password",
	}, {
		name: "forgets-front-ends", file: "cluster/internal/roll/search.go",
		old:    `m.onRoll && rollIsEmpty`,
		new:    `rollIsEmpty`,
		breaks: "a second cluster forms beside the members without a store",
	}, {
		name: "awaits-withdrawn-members", file: "cluster/internal/roll/search.go",
		old:    ` || m.onRoll && rollIsEmpty`,
		new:    ``,
		breaks: "a start after an orderly stop waits for addresses that are gone",
	}, {
		name: "outage-is-silence", file: "cluster/internal/roll/caller.go",
		old:    `k.seenAt, k.search.seenAt = true, time.Time{},`,
		new:    `k.search.seenAt = true,`,
		breaks: "time in which no member could answer counts as silence",
	}, {
		name: "pause-is-silence", file: "cluster/internal/roll/caller.go",
		old:    `min(now.Sub(k.seenAt), Timeout)`,
		new:    `now.Sub(k.seenAt)`,
		breaks: "time in which the database was not observed counts as silence",
	}, {
		name: "short-recall", file: "cluster/internal/roll/caller.go",
		old:    `(c.discovers || c.state == Refused)`,
		new:    `c.discovers`,
		breaks: "a slow cluster that has answered is given up after 5 s",
	}, {
		name: "misses-a-shared-answer", file: "cluster/internal/roll/caller.go",
		old:    ` || r.Owner == k.call.Owner`,
		new:    ``,
		breaks: "a second caller hides the answers from the first",
	}, {
		name: "ignores-discovery", file: "cluster/internal/roll/core.go",
		old:    ` && !c.caller.revoked`,
		new:    ``,
		breaks: "a node forms a cluster after discovery has chosen another node",
	}, {
		name: "never-answers", file: "cluster/internal/roll/member.go",
		old:    `roll.called && !answers`,
		new:    `roll.called || answers`,
		breaks: "a running cluster looks dead",
	}, {
		name: "former-member-answers", file: "cluster/internal/roll/member.go",
		old:    `roll.called && c.state == Member`,
		new:    `roll.called`,
		breaks: "a stopping node delays the next cluster by 15 s",
	}, {
		name: "fights-over-entries", file: "cluster/internal/roll/member.go",
		old:    `now.Add(strangerFor)`,
		new:    `now`,
		breaks: "members with different views write every second",
	}, {
		name: "overfills-the-record", file: "cluster/internal/roll/member.go",
		old:    ` && len(roll.entries) < maxEntries`,
		new:    ``,
		breaks: "the record outgrows what a store must hold",
	}, {
		name: "stays-listed", file: "cluster/internal/roll/member.go",
		old:    "return c.state == Withdrawing\n",
		new:    "return false\n",
		breaks: "a start after an orderly stop waits for 5 s",
	}, {
		name: "stop-awaits-a-failing-store", file: "cluster/internal/roll/member.go",
		old:    `c.state == Member && c.err == nil`,
		new:    `c.state == Member`,
		breaks: "an outage delays every stop",
	}, {
		name: "running-member-is-deleted", file: "cluster/internal/roll/member.go",
		old:    ` && slices.Contains(m.exited, e)`,
		new:    ``,
		breaks: "a restarted seed forms a cluster beside a member that is still leaving",
	}, {
		name: "stray-comes-first", file: "cluster/internal/roll/caller.go",
		old:    `k.answers >= strayAfter`,
		new:    `false`,
		breaks: "a waiting laptop forms the cluster while the service restarts",
	}, {
		name: "trusts-a-lost-roll", file: "cluster/internal/roll/caller.go",
		old:    `case k.sawFailure:`,
		new:    `case false:`,
		breaks: "a second cluster forms when the database returns without the roll",
	}, {
		name: "seed-keeps-copied-callers", file: "cluster/internal/roll/member.go",
		old:    `!c.caller.intent.Alone || !c.caller.readCallers`,
		new:    `false`,
		breaks: "a cluster that has formed with seeds on a copy invites a node of the original",
	}, {
		name: "keeps-copied-callers", file: "cluster/internal/roll/discovery.go",
		old:    `r.Owner == ""`,
		new:    `true`,
		breaks: "a cluster on a copy of the database invites a node of the original",
	}, {
		name: "read-only-is-silence", file: "cluster/internal/roll/caller.go",
		old:    `k.unanswered >= probeAfter`,
		new:    `false`,
		breaks: "a newcomer forms a cluster as soon as a read-only database accepts writes again",
	}, {
		name: "rivals-never-meet", file: "cluster/internal/roll/discovery.go",
		old:    `takesPart && m.listed && !listed`,
		new:    `false`,
		breaks: "two clusters on one database keep running",
	}, {
		name: "seed-is-not-held", file: "internal/gossip/seed.go",
		old:    `c.WantsToForm() && !c.hold.Held`,
		new:    `c.WantsToForm()`,
		breaks: "the first seed forms a cluster without asking the database",
		checks: []check{rollSim},
	}, {
		name: "join-is-not-held", file: "internal/gossip/seed.go",
		old:    `case !c.hold.Held:`,
		new:    `case true:`,
		breaks: "discovery and Join form a cluster without asking the database",
		checks: []check{rollSim},
	}},
}

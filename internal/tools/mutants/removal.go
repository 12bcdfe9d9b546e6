package main

var removal = area{
	name:   "removal",
	checks: []check{removalTests, removalSim},
	mutants: []mutant{{
		name: "exiting-member-is-removed-at-once", file: "cluster/internal/removal/exiting.go",
		old:    "stopped || g.isStable(now, since)",
		new:    "stopped || !since.IsZero()",
		breaks: "a singleton starts while its cut-off host still waits for its downing decision",
	}, {
		name: "exiting-member-outlives-its-side", file: "cluster/internal/removal/exiting.go",
		old:    "return counts(m) && now",
		new:    "return now",
		breaks: "an exiting member keeps running after its side has been downed",
	}, {
		name: "false-proof-is-remembered", file: "cluster/internal/removal/guard.go",
		old:    "\tg.expireConfirmations(now)\n",
		new:    "",
		breaks: "a member that was once falsely proven dead is replaced while it runs",
	}, {
		name: "later-failure-explains-a-link", file: "cluster/internal/removal/downed.go",
		old:    ` && !o.since.After(l.since.Add(g.Skew))`,
		new:    ``,
		breaks: "a member that was downed for an old broken link is replaced while it runs",
	}, {
		name: "any-report-explains-a-link", file: "cluster/internal/removal/downed.go",
		old:    ` && g.survives(o.observer)`,
		new:    ``,
		breaks: "a member whose links broke one by one is replaced while it runs",
	}, {
		name: "survivors-always-prevail", file: "cluster/internal/removal/downed.go",
		old:    `return verdict == downing.DownOthers ||`,
		new:    `return verdict != downing.Nothing ||`,
		breaks: "downed members that keep each other running are replaced too early",
	}, {
		name: "leader-ignores-the-guard", file: "internal/gossip/core.go",
		old:    `ch.To == membership.Removed && slices.Contains(c.retained, ch.Node)`,
		new:    `ch.To == membership.Removed && len(c.retained) < 0`,
		checks: []check{removalSim},
		breaks: "a member whose last link broke just before the decision is replaced while it runs",
	}, {
		name: "does-not-await-reports", file: "cluster/internal/removal/downed.go",
		old:    `if len(d.awaited) == 0 {`,
		new:    `if len(d.awaited) >= 0 {`,
		breaks: "only the leader's own contact with a downed member counts",
	}, {
		name: "gives-up-on-a-member-that-is-cut-off", file: "cluster/internal/removal/downed.go",
		old:    `return !counts(m)`,
		new:    `return !counts(m) || true`,
		breaks: "a downed member is replaced while it runs, if the leader briefly loses its last contact",
	}, {
		name: "forgets-the-stable-time", file: "cluster/internal/removal/downed.go",
		old:    `d.heardAt.Add(g.Pause+d.stableAfter+g.Margin)`,
		new:    `d.heardAt.Add(g.Pause+g.Margin)`,
		breaks: "a downed member is removed before its own wait is over",
	}, {
		name: "delays-after-a-crash", file: "cluster/internal/removal/downed.go",
		old:    `!d.heardAt.After(d.brokenAt.Add(-g.Pause)) {`,
		new:    `d.heardAt.IsZero() {`,
		breaks: "a crashed member that an operator has downed stays for ten seconds",
	}, {
		name: "newcomer-dates-old-reports", file: "cluster/internal/removal/downed.go",
		old:    `if d.brokenAt.After(g.joinedAt) && `,
		new:    `if `,
		breaks: "a leader that has just joined mistakes links that broke one after another for a clean partition",
	}, {
		name: "newcomer-relies-on-its-margin", file: "cluster/internal/removal/downed.go",
		old:    `if now.After(g.joinedAt) {`,
		new:    `if !now.IsZero() {`,
		breaks: "a leader that has just joined removes a running member when the margin of the other members is over",
	}, {
		name: "ignores-downed-contacts", file: "cluster/internal/removal/guard.go",
		old:    `d != nil && d.indirectAt.After(at) {`,
		new:    `d != nil && false {`,
		breaks: "a member is replaced while it runs, because its last contact was downed with it",
	}, {
		name: "exits-before-the-receipt", file: "cluster/leave.go",
		old:    `c.awaitLastReceipt(ctx)`,
		new:    `_ = c.awaitLastReceipt`,
		checks: []check{removalSim},
		breaks: "a downed process exits before its confirmation is written, so its removal waits ten seconds",
	}, {
		name: "unseen-reports-restart-the-wait", file: "internal/clustered/resolver/resolver.go",
		old:    `slices.ContainsFunc(r.seen.survivors, v.Seen) {`,
		new:    `len(v.Members()) > 0 {`,
		checks: []check{removalSim},
		breaks: "a node that is cut off from a large cluster outlives the removal margin",
	}},
}

package main

var proof = area{
	name:   "proof",
	checks: []check{proofTests, downingTests},
	mutants: []mutant{{
		name: "one-monitor-suffices", file: "cluster/internal/proof/tally.go",
		old:    "\t\tif !slices.Contains(s.noticed, n) {\n\t\t\treturn false",
		new:    "\t\tif !slices.Contains(s.noticed, n) {\n\t\t\tcontinue",
		breaks: "the exit of one network proxy removes a running member",
	}, {
		name: "no-monitor-suffices", file: "cluster/internal/proof/tally.go",
		old:    `return remaining > 0`,
		new:    `return remaining >= 0`,
		breaks: "a report from a joining node alone counts as proof of death",
	}, {
		name: "believes-a-downed-member", file: "cluster/internal/proof/tally.go",
		old:    ` || sender == membership.Down || `,
		new:    ` || `,
		breaks: "a report from a downed member makes others skip the removal margin",
	}, {
		name: "downs-living-members-too", file: "internal/clustered/resolver/ended.go",
		old:    `undecided) || downsLiving {`,
		new:    `undecided) || downsLiving && len(ended) == 0 {`,
		breaks: "a crash makes the leader down a paused member without the wait",
	}, {
		name: "downs-without-the-lease", file: "internal/clustered/resolver/ended.go",
		old:    "\tif !answer.granted {",
		new:    "\tif !answer.granted && len(ended) == 0 {",
		breaks: "under LeaseMajority, one side of a partition survives although it was refused the lease",
	}, {
		name: "an-earlier-heartbeat-refutes", file: "cluster/internal/proof/tally.go",
		old:    ` && s.check == a.Number`,
		new:    ``,
		breaks: "a late answer of a dead member erases the proof of its death",
	}, {
		name: "a-refuted-notice-counts-again", file: "cluster/internal/proof/tally.go",
		old:    `ok && m.Serial <= counted`,
		new:    `ok && m.Serial < counted`,
		breaks: "repeated false notices add up to a proof",
	}, {
		name: "one-notice-for-ever", file: "cluster/internal/proof/tally.go",
		old:    `t.serials[link{t.Self, in.Node}] + 1`,
		new:    `1`,
		breaks: "after a false notice, the real death can't be proven",
	}, {
		name: "refutes-after-the-downing", file: "cluster/internal/proof/tally.go",
		old:    `i < 0 || t.status(a.Node) == membership.Down`,
		new:    `i < 0`,
		breaks: "a successor that has already started finds an older host again",
	}},
}

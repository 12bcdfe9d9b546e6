package main

var proof = area{
	name:   "proof",
	checks: []check{proofTests, downingTests},
	mutants: []mutant{{
		name: "one-monitor-suffices", file: "cluster/internal/proof/tally.go",
		old:    "\t\tif !slices.Contains(s.noticed, n) {\n\t\t\treturn false",
		new:    "\t\tif !slices.Contains(s.noticed, n) {\n\t\t\tcontinue",
		breaks: "the end of one proxy removes a living member",
	}, {
		name: "no-monitor-suffices", file: "cluster/internal/proof/tally.go",
		old:    `return remaining > 0`,
		new:    `return remaining >= 0`,
		breaks: "the notice of a joining node is proof",
	}, {
		name: "believes-a-downed-member", file: "cluster/internal/proof/tally.go",
		old:    ` || sender == membership.Down || `,
		new:    ` || `,
		breaks: "a member that was declared dead makes others skip a margin",
	}, {
		name: "downs-living-members-too", file: "cluster/downing/ended.go",
		old:    `undecided) || downsLiving {`,
		new:    `undecided) || downsLiving && len(ended) == 0 {`,
		breaks: "a crash makes the leader down a paused member without the wait",
	}, {
		name: "downs-without-the-lease", file: "cluster/downing/ended.go",
		old:    "\tif !answer.granted {",
		new:    "\tif !answer.granted && len(ended) == 0 {",
		breaks: "under LeaseMajority, a side goes on although the lease was refused",
	}},
}

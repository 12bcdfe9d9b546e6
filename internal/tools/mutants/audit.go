package main

var audit = area{
	name:   "audit",
	checks: []check{auditTests},
	mutants: []mutant{{
		name: "late-answers-count", file: "cluster/audit/core.go",
		old:    `if r.Round != c.round {`,
		new:    `if r.Round > c.round {`,
		breaks: "an ended claim is still counted against the next owner",
	}, {
		name: "alarm-before-the-proof", file: "cluster/audit/core.go",
		old:    `c.began.Sub(s.since) >= lastsFor`,
		new:    `now.Sub(s.since) >= lastsFor`,
		breaks: "the last answers may be older than the required time",
	}, {
		name: "alarm-in-every-round", file: "cluster/audit/core.go",
		old:    "			s.told = true\n",
		new:    "",
		breaks: "one double claim fills the log",
	}, {
		name: "claims-of-the-dead", file: "cluster/audit/core.go",
		old:    `return !counts(x.Node)`,
		new:    `return false`,
		breaks: "a node that has just left is taken for a second owner",
	}},
}

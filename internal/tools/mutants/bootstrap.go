package main

var bootstrap = area{
	name:   "bootstrap",
	checks: []check{bootstrapCore, bootstrapTests},
	mutants: []mutant{{
		name: "passes-on-hearsay", file: "cluster/bootstrap/internal/core/core.go",
		old:    `if now.Sub(p.known) <= c.cfg.Margin && !c.foreign(p) {`,
		new:    `if !c.foreign(p) {`,
		breaks: "nodes keep telling each other of a contact point that is gone, and wait for its answer",
	}, {
		name: "next-node-at-an-address-is-no-news", file: "cluster/bootstrap/internal/core/core.go",
		old:    `if p.answer.Node != a.Node || p.answer.Cluster != a.Cluster {`,
		new:    `if p.answer.Cluster != a.Cluster {`,
		breaks: "a cluster is formed right after a node was restarted, which others haven't asked yet",
	}, {
		name: "forgets-the-others-while-it-is-cut-off", file: "cluster/bootstrap/internal/core/core.go",
		old:    "\tif !c.lookedUp(now) {\n\t\treturn\n\t}\n",
		new:    "",
		breaks: "a node whose lookups fail forgets the others",
	}, {
		name: "old-answers-count", file: "cluster/bootstrap/internal/core/decision.go",
		old:    `case p.asked.IsZero() || now.Sub(p.asked) > c.cfg.Fresh:`,
		new:    `case p.asked.IsZero():`,
		breaks: "a cluster is formed on the word of nodes that may have joined another one since",
	}, {
		name: "waits-for-twins", file: "cluster/bootstrap/internal/core/decision.go",
		old:    `single(distinct(s.candidates))`,
		new:    `distinct(s.candidates)`,
		breaks: "two nodes with the same address, which stay out, keep all others from forming a cluster",
	}, {
		name: "every-node-forms-one", file: "cluster/bootstrap/internal/core/decision.go",
		old:    `case len(s.candidates) > 0 && s.candidates[0] != c.cfg.Self:`,
		new:    `case len(s.candidates) > 0 && s.candidates[0] != c.cfg.Self && !c.cfg.Partial:`,
		breaks: "several nodes form a cluster each",
	}, {
		name: "joins-through-its-former-self", file: "cluster/bootstrap/internal/core/decision.go",
		old:    `if s != c.cfg.Self.Addr && !slices.Contains(some, s)`,
		new:    `if !slices.Contains(some, s)`,
		breaks: "a restarted node asks itself to let it in",
	}, {
		name: "forms-one-before-all-is-quiet", file: "cluster/bootstrap/internal/core/decision.go",
		old:    `case now.Sub(c.changed) < c.cfg.Margin:`,
		new:    `case now.Sub(c.changed) < c.cfg.Margin/8:`,
		breaks: "of nodes that find each other late, two form a cluster",
	}, {
		name: "slow-answer-counts-as-fresh", file: "cluster/bootstrap/internal/core/core.go",
		old:    `p.known, p.asked, p.answer, p.trouble = now, asked, a, ""`,
		new:    `p.known, p.asked, p.answer, p.trouble = now, now, a, ""`,
		breaks: "the age of an answer is counted from its arrival, and a cluster is formed on what a node said before it joined another",
	}, {
		name: "counts-contact-points-for-nodes", file: "cluster/bootstrap/internal/core/decision.go",
		old:    `case len(s.nodes) < c.cfg.Required:`,
		new:    `case len(c.points) < c.cfg.Required:`,
		breaks: "a cluster is formed by fewer nodes than required, if one has two contact points or, with Partial, if others are silent",
	}},
}

package main

var clustermetrics = area{
	name:   "clustermetrics",
	checks: []check{clustermetricsTests},
	mutants: []mutant{{
		name: "older-report-wins", file: "cluster/clustermetrics/core.go",
		old:    `if ok && r.Seq <= c.known[at].Seq || !ok`,
		new:    `if !ok`,
		breaks: "a late report overwrites a newer one that arrived through another node",
	}, {
		name: "remembers-who-has-gone", file: "cluster/clustermetrics/core.go",
		old:    ` || !ok && !c.isPeer(r.Node) || r.Node == c.self {`,
		new:    ` || r.Node == c.self {`,
		breaks: "nodes keep telling each other about a node that has left",
	}, {
		name: "leaves-out-its-own-news", file: "cluster/clustermetrics/core.go",
		old:    `return append([]report{own}, others...)`,
		new:    `return others`,
		breaks: "no node ever learns another node's load",
	}, {
		name: "mean-of-the-figures", file: "cluster/clustermetrics/load.go",
		old:    `return l.FreeCPU() * l.FreeMemory() * l.Responsiveness()`,
		new:    `return (l.FreeCPU() + l.FreeMemory() + l.Responsiveness()) / 3`,
		breaks: "a node without free processors gets work because it has free memory",
	}, {
		name: "late-news", file: "cluster/clustermetrics/config.go",
		old:    `cmp.Or(c.Every, time.Second)`,
		new:    `cmp.Or(c.Every, 3*time.Second)`,
		breaks: "work swings between nodes that are almost full",
	}, {
		name: "counts-from-the-limit-alone", file: "cluster/clustermetrics/procfs.go",
		old:    `if elapsed <= 0 || before.processors <= 0 || after.processors <= 0 {`,
		new:    `if elapsed <= 0 || after.processors <= 0 {`,
		breaks: "after a quota is set, all CPU time since the start counts as recent use",
	}},
}

package main

var heartbeat = area{
	name:   "heartbeat",
	checks: []check{phiTests, clusterTests, crashSim, chaos},
	mutants: []mutant{{
		name: "goes-on-from-the-past", file: "cluster/contacts.go",
		old:    `return ok && c.deadAfter > 0 &&`,
		new:    `return ok && c.deadAfter < 0 &&`,
		checks: []check{clusterTests, crashSim},
		breaks: "a node that was paused while the others went on and restarted gives the ages of members again",
	}, {
		name: "late-answers-count-as-contact", file: "cluster/contacts.go",
		old:    `c.at.Store(n, last.at)`,
		new:    `c.at.Store(n, c.clock.Now())`,
		checks: []check{clusterTests, crashSim},
		breaks: "an answer that a node finds when it wakes counts as if it had come just now",
	}, {
		name: "asks-for-a-lease-that-others-have-used", file: "cluster/downing.go",
		old:    `d.c.contacts.lost(n, kept)`,
		new:    `d.c.contacts.lost(n, kept) && false`,
		checks: []check{clusterTests, sleeperSim},
		breaks: "a node that wakes after the other side has given the lease back gets it, and goes on from the past",
	}},
}

package main

var heartbeat = area{
	name:   "heartbeat",
	checks: []check{phiTests, clusterTests, crashSim, chaos},
	mutants: []mutant{{
		name: "stuck-answer-counts-as-fresh", file: "cluster/heartbeat_state.go",
		old:    `return now.Add(-age)`,
		new:    `return now.Add(-0 * age)`,
		breaks: "an isolated node notices the partition late, and outlives the removal margin",
		checks: []check{clusterTests},
	}, {
		name: "goes-on-from-the-past", file: "cluster/contacts.go",
		old:    `return ok && c.deadAfter > 0 &&`,
		new:    `return ok && c.deadAfter < 0 &&`,
		checks: []check{clusterTests, crashSim},
		breaks: "a node that was paused while the others restarted resumes with stale state, and reuses up-numbers",
	}, {
		name: "late-answers-count-as-contact", file: "cluster/contacts.go",
		old:    `c.at.Store(n, last.at)`,
		new:    `c.at.Store(n, c.clock.Now())`,
		checks: []check{clusterTests, crashSim},
		breaks: "a heartbeat reply that was queued during a pause counts as fresh contact",
	}, {
		name: "a-resumed-node-works-at-once", file: "cluster/confirmer.go",
		old:    `f.guard.SetDeadline(s.clock.Add(workTime))`,
		new:    `f.guard.SetDeadline(s.clock.Add(workTime + time.Hour))`,
		checks: []check{pauseSim},
		breaks: "a replaced entity handles messages until the heartbeat actor has noticed the pause",
	}, {
		name: "short-pauses-do-not-add-up", file: "cluster/confirmer_state.go",
		old:    `s.delayEnd = s.now`,
		new:    `s.delayEnd = 0`,
		checks: []check{clusterTests, pauseSim},
		breaks: "a cut-off node that pauses repeatedly downs itself late, and works beside its successors",
	}, {
		name: "asks-for-a-lease-that-others-have-used", file: "cluster/expeller.go",
		old:    `c.contacts.lost(n, releaseAfter)`,
		new:    `c.contacts.lost(n, releaseAfter) && false`,
		checks: []check{clusterTests, sleeperSim},
		breaks: "a node that wakes after the other side has released the lease acquires it, and continues with stale state",
	}, {
		name: "an-answer-from-before-the-break-ends-suspicion", file: "cluster/suspicion_state.go",
		old:    `if p == nil || seq < p.needs {`,
		new:    `if p == nil {`,
		checks: []check{clusterTests},
		breaks: "held messages are released to a node whose process has just exited",
	}, {
		name: "a-paused-node-suspects-all", file: "cluster/suspicion_state.go",
		old:    `!s.lastReap.IsZero() && late > lateFrom`,
		new:    `!s.lastReap.IsZero() && late > lateFrom && false`,
		checks: []check{clusterTests},
		breaks: "a node that wakes from a pause suspects healthy members, and holds back their messages",
	}, {
		name: "a-distant-suspect-gets-no-checks", file: "cluster/suspicion_state.go",
		old:    `oneWay || p.suspected || p.unreachable`,
		new:    `oneWay || p.unreachable`,
		checks: []check{clusterTests},
		breaks: "after one lost check, a member that this node doesn't monitor stays suspected for ever",
	}},
}

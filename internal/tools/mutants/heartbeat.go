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
		name: "asks-for-a-lease-that-others-have-used", file: "cluster/lease.go",
		old:    `d.c.contacts.lost(n, kept)`,
		new:    `d.c.contacts.lost(n, kept) && false`,
		checks: []check{clusterTests, sleeperSim},
		breaks: "a node that wakes after the other side has given the lease back gets it, and goes on from the past",
	}, {
		name: "silence-teaches-the-detector", file: "internal/phi/phi.go",
		old: `	if d.Available(now) {
		d.window.add(d.settings.lesson(interval))
	}
`,
		new: `	d.window.add(d.settings.lesson(interval))
`,
		breaks: "the pause that made a node suspect makes the detector tolerate the next pause",
	}, {
		name: "window-keeps-what-leaves", file: "internal/phi/window.go",
		old:    "\tw.sum -= uint64(v)\n",
		new:    "",
		breaks: "the mean grows with every interval that leaves the window",
	}, {
		name: "ring-counts-the-unreachable", file: "cluster/membership/ring.go",
		old: `		if reachable {
			counted++
		}
`,
		new: `		counted++
`,
		checks: []check{membershipTests, clusterTests, chaos},
		breaks: "members whose observers are dead are observed by too few nodes",
	}, {
		name: "waking-node-accuses", file: "cluster/heartbeat_state.go",
		old:    `p.trustAt = now.Add(2 * p.cfg.Every)`,
		new:    `p.trustAt = now`,
		breaks: "a node that wakes from a pause accuses others before they can have answered",
	}, {
		name: "never-heard-is-reachable", file: "cluster/heartbeat_state.go",
		old:    `case p.accused(n) && p.fd.Monitoring(n) && p.fd.Available(n, ahead):`,
		new:    `case p.accused(n) && p.fd.Available(n, ahead):`,
		breaks: "a node that never answered is taken for reachable again",
	}, {
		name: "accusation-that-comes-late", file: "cluster/heartbeat_state.go",
		old:    `r.Observer == p.self && r.Status == membership.Unreachable && !slices.Contains`,
		new:    `r.Observer == p.self && slices.Contains(before, r.Subject) && !slices.Contains`,
		breaks: "a node that was forgotten before its accusation reached a view stays accused",
	}, {
		name: "accused-node-is-taken-for-heard", file: "cluster/heartbeat_state.go",
		old:    `if !p.accused(n) && !p.fd.Monitoring(n) && `,
		new:    `if !p.fd.Monitoring(n) && `,
		breaks: "an accused node that never answers looks reachable for some seconds",
	}, {
		name: "accusation-without-an-accuser", file: "cluster/heartbeat_state.go",
		old:    `case member && (!p.fd.Available(n, now) || p.accused(n)):`,
		new:    `case member && !p.fd.Available(n, now):`,
		breaks: "the answer of an accused node doesn't count if the node leaves the ring at that moment",
	}, {
		name: "patience-is-not-renewed", file: "cluster/heartbeat_state.go",
		old:    "\tdelete(p.expected, n)\n",
		new:    "",
		breaks: "a member that is observed again is expected to have answered already",
	}, {
		name: "removed-node-gets-answers", file: "cluster/heartbeat_state.go",
		old:    `return !p.view.Buried(n) && (!ok || m.Status != membership.Down)`,
		new:    `return !ok || m.Status != membership.Down`,
		breaks: "a removed node that doesn't know it still gets heartbeats",
	}, {
		name: "waking-node-checks-connections", file: "cluster/heartbeat_state.go",
		old:    `late := now.Sub(p.lastBeat) > 2*p.cfg.Every`,
		new:    `late := p.lastBeat.IsZero()`,
		breaks: "a node that wakes from a pause dials everybody, although their answers wait to be read",
	}, {
		name: "quarantine-of-who-left", file: "cluster/membership/core.go",
		old:    `n != c.me.Node && m.Status != Exiting && c.state`,
		new:    `n != c.me.Node && m.Status != Removed && c.state`,
		checks: []check{membershipTests, clusterTests, crashSim, chaos},
		breaks: "the closed connections of a leaving node are taken for its death",
	}, {
		name: "resolver-waits-for-the-next-tick", file: "cluster/daemon.go",
		old:    `(next.IsZero() || at.Before(next)) && !d.core.Ended() {`,
		new:    `next.IsZero() && !d.core.Ended() {`,
		checks: []check{clusterTests, crashSim, chaos},
		breaks: "a due decision waits until membership has something to do",
	}, {
		name: "early-accusation-is-withdrawn", file: "cluster/heartbeat_state.go",
		old:    `p.fd.Available(n, ahead): // no grace`,
		new:    `p.fd.Available(n, now): // no grace`,
		checks: []check{clusterTests, crashSim, chaos},
		breaks: "a node that joins in the accusation of a dead member takes it back in the next round, and downing sees links that come and go",
	}, {
		name: "burst-of-answers-is-a-rhythm", file: "internal/phi/settings.go",
		old:    `min(max(interval, s.firstEstimate()), s.firstEstimate()+s.Jitter)`,
		new:    `min(interval, s.firstEstimate()+s.Jitter)`,
		breaks: "answers that arrive together after a pause make a node notice the next failure at another time than the others do",
	}, {
		name: "asks-during-a-release", file: "cluster/lease.go",
		old:    "\td.freed = freed\n",
		new:    "",
		breaks: "a late release ends the hold that has just decided a partition, and the other side gets the lease too",
	}, {
		name: "lease-of-the-own-side-counts-as-lost", file: "cluster/lease.go",
		old:    `answer = downing.RefusedFor(held.Owner)`,
		new:    `answer = downing.Refused`,
		checks: []check{clusterTests, leaseSim},
		breaks: "if two nodes of one side ask for the lease, the one that doesn't get it takes its side down",
	}},
}

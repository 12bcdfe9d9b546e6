package main

var singleton = area{
	name:   "singleton",
	checks: []check{singletonTests, singletonSim},
	mutants: []mutant{{
		name: "starts-without-having-seen-as-far", file: "singleton/core.go",
		old:    `older = !c.roster.Knows(now, c.margin) || c.running == notRunning && c.roster.UpTo() < c.upTo`,
		new:    `older = !c.roster.Knows(now, c.margin)`,
		breaks: "a node starts the instance although the previous host knew of members that this node hasn't seen",
	}, {
		name: "starts-without-knowing-the-older", file: "singleton/core.go",
		old:    `older = !c.roster.Knows(now, c.margin) || c.running == notRunning && c.roster.UpTo() < c.upTo`,
		new:    `older = c.running == notRunning && c.roster.UpTo() < c.upTo`,
		breaks: "a node that has just joined starts the instance although older hosts may have died shortly before",
	}, {
		name: "no-margin-after-a-death", file: "singleton/core.go",
		old:    "\tfor _, g := range c.roster.Gone(now, c.margin) {\n\t\tolder = older ||",
		new:    "\tfor _, g := range c.roster.Gone(now, 0) {\n\t\tolder = older ||",
		breaks: "the next instance starts while a node that was declared dead may still run its own",
	}, {
		name: "stale-paused", file: "singleton/core.go",
		old: `		if m.Epoch == c.epoch {
			delete(c.pausing, m.From)
			c.settle(now)
		}
`,
		new: `		delete(c.pausing, m.From)
		c.settle(now)
`,
		breaks: "a late answer to the pause of an earlier instance ends the wait for this one",
	}, {
		name: "stale-pause", file: "singleton/core.go",
		old:    `if c.proxy.host == m.From && !m.Epoch.Older(c.proxy.epoch) {`,
		new:    `if c.proxy.host == m.From {`,
		breaks: "the pause of an earlier instance on the same host holds back messages for the present one",
	}, {
		name: "pause-of-another-host", file: "singleton/core.go",
		old:    `if c.proxy.host == m.From && !m.Epoch.Older(c.proxy.epoch) {`,
		new:    `if !m.Epoch.Older(c.proxy.epoch) {`,
		breaks: "a pause by one host makes a proxy forget another",
	}, {
		name: "stale-here", file: "singleton/core.go",
		old:    `(epoch.Older(c.proxy.epoch) || gone(c.roster.Status(host))) {`,
		new:    `gone(c.roster.Status(host)) {`,
		breaks: "a late message from an earlier host leads a proxy back to it",
	}, {
		name: "here-after-the-loss", file: "singleton/core.go",
		old:    "\tc.proxy.epoch.Count++\n",
		new:    "",
		breaks: "a delayed message leads a proxy back to an instance that has paused",
	}, {
		name: "forgets-how-far-the-others-saw", file: "singleton/core.go",
		old:    "\t\tc.upTo = max(c.upTo, m.UpTo)\n",
		new:    "\t\tc.upTo = max(c.upTo, c.roster.UpTo())\n",
		breaks: "the new host doesn't know of members that its predecessor knew",
	}, {
		name: "promises-while-it-does-not-run", file: "singleton/core.go",
		old:    `if c.phase == phaseEnded && !c.roster.SelfEnded() {`,
		new:    `if c.running == notRunning && !c.roster.SelfEnded() {`,
		breaks: "a node promises never to run the instance, and runs it later",
	}, {
		name: "declared-dead-and-promises", file: "singleton/core.go",
		old:    `if !c.roster.SelfEnded() && c.hostable() {`,
		new:    `if c.hostable() {`,
		breaks: "a node that was declared dead tells others that it has handed over",
	}, {
		name: "two-instances-of-one-epoch", file: "singleton/core.go",
		old:    "\tc.starts++\n\tc.epoch",
		new:    "\tc.starts = max(c.starts, 1)\n\tc.epoch",
		breaks: "a restarted instance has the same epoch as the one before it",
	}, {
		name: "waits-for-a-proxy-for-ever", file: "singleton/core.go",
		old:    `(len(c.pausing) == 0 || !now.Before(c.pauseBy)) {`,
		new:    `len(c.pausing) == 0 {`,
		breaks: "a proxy that doesn't answer blocks the hand-over",
	}, {
		name: "reverted-goes-on", file: "singleton/core.go",
		old:    `case c.running != notRunning && (older || c.phase == phaseReverted):`,
		new:    `case c.running != notRunning && older:`,
		breaks: "an instance that is stopping because an older host is back counts as running again",
	}, {
		name: "sent-before-the-pause", file: "singleton/agent.go",
		old:    `case !a.instance.IsZero() && (a.core.running == isRunning || a.core.running == isPausing):`,
		new:    `case !a.instance.IsZero() && a.core.running == isRunning:`,
		breaks: "messages that proxies sent before they paused are dropped",
	}, {
		name: "overtakes-the-buffer", file: "singleton/agent.go",
		old:    `if a.found() && len(a.buffer) == 0 {`,
		new:    `if a.found() {`,
		breaks: "a message overtakes those in the buffer",
		equivalent: "the buffer is sent as soon as a host is known, in the same turn: there is never a host " +
			"and a buffer when a message comes; the condition keeps the order should that change",
	}, {
		name: "promise-ends-with-the-membership", file: "singleton/core.go",
		old:    `g.Older(self) && !c.cleared[g.Node]`,
		new:    `g.Older(self)`,
		breaks: "the new instance stops again when the host that has handed over to it leaves the membership",
	}, {
		name: "timer-of-the-former-instance", file: "singleton/agent.go",
		old:    "\t\t\tctx.CancelKey(forceStop{})\n",
		new:    "",
		breaks: "an instance that starts soon after the former one has stopped on the same node is stopped by force",
	}, {
		name: "late-attempt-to-get-the-lease", file: "singleton/agent.go",
		old:    "\t\tif m.epoch == a.leasing {\n\t\t\ta.acquire(ctx)\n\t\t}\n",
		new:    "\t\ta.acquire(ctx)\n",
		breaks: "a node that has stopped waiting for the lease gets it after all, and starts an instance that nobody wants",
	}, {
		name: "starts-during-a-release", file: "singleton/agent.go",
		old:    "return held && a.releases == 0",
		new:    "return held",
		breaks: "a release for the former instance takes the lease from the next one, which runs on without it",
	}, {
		name: "releases-under-the-instance", file: "singleton/agent.go",
		old:    "if a.lease == nil || !a.instance.IsZero() {",
		new:    "if a.lease == nil {",
		breaks: "the lease is given back while an instance runs",
	}, {
		name: "paused-overtakes-the-last-messages", file: "singleton/wire.go",
		old:    `"troupe.singleton.Paused.v1", codec.PermissionMember, codec.HighPriority)`,
		new:    `"troupe.singleton.Paused.v1", codec.PermissionMember, codec.Control)`,
		breaks: "a hand-over loses messages that proxies have sent before they paused",
	}},
}

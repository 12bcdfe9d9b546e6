package main

var singleton = area{
	name:   "singleton",
	checks: []check{singletonCore, singletonTests, singletonSim},
	mutants: []mutant{{
		name: "starts-without-knowing-the-older", file: "singleton/internal/core/core.go",
		old:    `older = !c.roster.Knows(now, c.margin) || c.running == notRunning && c.roster.UpTo() < c.upTo`,
		new:    `older = c.running == notRunning && c.roster.UpTo() < c.upTo`,
		breaks: "a node that has just joined starts the instance although older hosts may have died shortly before",
	}, {
		name: "no-margin-after-a-death", file: "singleton/internal/core/core.go",
		old:    "\tfor _, g := range c.roster.Gone(now, c.margin) {\n\t\tolder = older ||",
		new:    "\tfor _, g := range c.roster.Gone(now, 0) {\n\t\tolder = older ||",
		breaks: "the next instance starts while a node that was declared dead may still run its own",
	}, {
		name: "promises-while-it-does-not-run", file: "singleton/internal/core/core.go",
		old:    `if c.phase == phaseEnded && !c.roster.SelfEnded() {`,
		new:    `if c.running == notRunning && !c.roster.SelfEnded() {`,
		breaks: "a node promises never to run the instance, and runs it later",
	}, {
		name: "declared-dead-and-promises", file: "singleton/internal/core/core.go",
		old:    `if !c.roster.SelfEnded() && c.hostable() {`,
		new:    `if c.hostable() {`,
		breaks: "a node that was declared dead tells others that it has handed over",
	}, {
		name: "two-instances-of-one-epoch", file: "singleton/internal/core/core.go",
		old:    "\tc.starts++\n\tc.epoch",
		new:    "\tc.starts = max(c.starts, 1)\n\tc.epoch",
		breaks: "a restarted instance has the same epoch as the one before it",
	}, {
		name: "sent-before-the-pause", file: "singleton/agent.go",
		old:    `case !a.instance.IsZero() && (a.core.running == isRunning || a.core.running == isPausing):`,
		new:    `case !a.instance.IsZero() && a.core.running == isRunning:`,
		breaks: "messages that proxies sent before they paused are dropped",
	}, {
		name: "releases-under-the-instance", file: "singleton/agent.go",
		old:    "if a.lease == nil || !a.instance.IsZero() {",
		new:    "if a.lease == nil {",
		breaks: "the lease is given back while an instance runs",
	}},
}

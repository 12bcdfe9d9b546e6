package main

var singleton = area{
	name:   "singleton",
	checks: []check{singletonCore, singletonTests, singletonSim},
	mutants: []mutant{{
		name: "starts-without-knowing-the-older", file: "singleton/internal/core/core.go",
		old:    `older = !c.Roster.Knows(now, c.Margin) || c.running == notRunning && c.Roster.UpTo() < c.upTo`,
		new:    `older = c.running == notRunning && c.Roster.UpTo() < c.upTo`,
		breaks: "a node that has just joined starts the instance although older hosts may have died shortly before",
	}, {
		name: "no-margin-after-a-death", file: "singleton/internal/core/core.go",
		old:    "\tfor _, g := range c.Roster.Gone(now, c.Margin) {\n\t\tolder = older ||",
		new:    "\tfor _, g := range c.Roster.Gone(now, 0) {\n\t\tolder = older ||",
		breaks: "the next instance starts while a node that was declared dead may still run its own",
	}, {
		name: "promises-while-it-does-not-run", file: "singleton/internal/core/core.go",
		old:    `if c.phase == phaseEnded && !c.Roster.SelfEnded() {`,
		new:    `if c.running == notRunning && !c.Roster.SelfEnded() {`,
		breaks: "a node promises never to run the instance, and runs it later",
	}, {
		name: "declared-dead-and-promises", file: "singleton/internal/core/core.go",
		old:    `if !c.Roster.SelfEnded() && c.hostable() {`,
		new:    `if c.hostable() {`,
		breaks: "a node that was declared dead tells others that it has handed over",
	}, {
		name: "two-instances-of-one-epoch", file: "singleton/internal/core/core.go",
		old:    "\tc.starts++\n\tc.epoch",
		new:    "\tc.starts = max(c.starts, 1)\n\tc.epoch",
		breaks: "a restarted instance has the same epoch as the one before it",
	}, {
		name: "sent-before-the-pause", file: "singleton/internal/core/core.go",
		old:    `Accepting() bool { return c.running == isRunning || c.running == isPausing }`,
		new:    `Accepting() bool { return c.running == isRunning }`,
		breaks: "messages that proxies sent before they paused are dropped",
	}, {
		name: "yields-while-it-runs", file: "singleton/internal/core/rank.go",
		old:    `if c.yieldTo == (Rank{}) || c.running != notRunning {`,
		new:    `if c.yieldTo == (Rank{}) {`,
		breaks: "the destination of a move starts its instance before the former instance has stopped",
	}, {
		name: "runs-without-its-lease", file: "singleton/manager.go",
		old:    "m.run(ctx, epoch, m.leaser.guard())",
		new:    "m.run(ctx, epoch)",
		breaks: "after a pause, the instance handles messages although its lease has expired",
	}, {
		name: "backlog-goes-to-two-successors", file: "singleton/internal/core/transfer.go",
		old:    `case bound && o.Gone:`,
		new:    `case bound && o.Next != t.to:`,
		breaks: "messages that a leaving successor has accepted are handled twice",
	}, {
		name: "backlog-dies-with-the-successor", file: "singleton/internal/core/transfer.go",
		old:    `case bound && o.Gone:`,
		new:    `case bound && o.Gone && o.Wait:`,
		breaks: "the crash of the next host loses unconfirmed messages",
	}, {
		name: "backlog-is-sent-once", file: "singleton/internal/core/transfer.go",
		old:    `case t.resent && a.Arrived <= t.arrived:`,
		new:    `case a.Arrived < t.Count:`,
		breaks: "a broken connection loses a part of the backlog",
	}, {
		name: "backlog-overtakes-an-older-host", file: "singleton/internal/core/transfer.go",
		old:    `case o.Wait:`,
		new:    `case o.Wait && bound:`,
		breaks: "two hosts pass on the same messages",
	}, {
		name: "backlog-follows-the-promise", file: "singleton/internal/core/backlog.go",
		old:    `(servesProxies || hasBacklog)`,
		new:    `(servesProxies || hasBacklog && c.HasRun())`,
		breaks: "later messages overtake those that a leaving successor has accepted",
	}},
}

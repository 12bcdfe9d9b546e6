package main

var actor = area{
	name:   "actor",
	checks: []check{actorTests, actorSim, remoteTests},
	mutants: []mutant{{
		name: "watch-after-the-end-is-not-answered", file: "actor/watch.go",
		old: `	if c.phase == stopped { // the watch came in the same batch as the stop
		w.who.t.signal(signal{kind: signalTerminated, from: w.as})
		return
	}
`,
		new:    ``,
		breaks: "a watch that arrives together with the stop is never answered",
	}, {
		name: "watch-by-address-outlives-the-node", file: "actor/watch.go",
		old:    `r.takeAll(true, nodeKey{addr, uid}, nodeKey{addr, 0})`,
		new:    `r.takeAll(true, nodeKey{addr, uid})`,
		breaks: "an actor that watches another by its address alone never learns that its node died",
	}, {
		name: "watchers-of-a-dead-node-stay", file: "actor/watch.go",
		old: `	for _, p := range r.takeAll(false, nodeKey{addr, uid}) {
		p.watched.t.signal(signal{kind: signalUnwatch, from: p.watcher, as: p.watched})
	}
`,
		new:    ``,
		breaks: "actors keep the watchers of nodes that are gone",
	}, {
		name: "name-is-taken-when-the-parent-hears", file: "actor/cell.go",
		old: `	c.leaveFamily() // before the parent receives Terminated: then the name is free
	c.tellWatchers()
`,
		new: `	c.tellWatchers()
	c.leaveFamily() // before the parent receives Terminated: then the name is free
`,
		breaks: "a parent that handles a child's Terminated and spawns it again may find the name taken",
	}, {
		name: "restart-in-a-restart", file: "actor/cell.go",
		old:    `if c.phase == stopping || c.phase == stopped || c.phase == restarting {`,
		new:    `if c.phase == stopping || c.phase == stopped {`,
		breaks: "two requests to restart count twice and run the hooks on a nil actor",
	}, {
		name: "result-for-the-former-incarnation", file: "actor/cell.go",
		old:    "\tc.incarnation++\n",
		new:    "",
		breaks: "a continuation that an actor ordered before its restart runs after it",
	}, {
		name: "restarted-actor-waits-for-ever", file: "actor/cell.go",
		old:    "\tc.awaiting = 0\n",
		new:    "",
		breaks: "an actor that failed while it awaited a result takes no more messages",
	}, {
		name: "resumed-parent-of-sleeping-children", file: "actor/cell.go",
		old:    "\tc.tellChildren(signal{kind: signalRelease})\n\tc.flushPostponed()\n",
		new:    "\tc.flushPostponed()\n",
		breaks: "the children of an actor that was resumed stay suspended",
	}, {
		name: "released-child-keeps-its-results", file: "actor/cell.go",
		old:    "\t\tc.suspends--\n\t\tc.tellChildren(s)\n\t\tc.flushPostponed()\n",
		new:    "\t\tc.suspends--\n\t\tc.tellChildren(s)\n",
		breaks: "a continuation that arrived while an actor's parent had failed never runs",
	}, {
		name: "children-of-an-actor-that-stops", file: "actor/cell.go",
		old:    "\tc.children().close()\n",
		new:    "",
		breaks: "an actor that is stopping can spawn a child that is never stopped",
	}, {
		name: "signal-at-the-end-of-a-turn", file: "actor/cell_turn.go",
		old: `	case c.signals.waiting() && c.mailbox.makeDue(0): // came before the turn was over
		c.scheduleLast(w)
`,
		new:    ``,
		breaks: "a signal that arrives while a turn ends waits until the next message",
	}, {
		name: "one-more-than-the-bound", file: "actor/mailbox.go",
		old:    `if most > 0 && m.users() >= most {`,
		new:    `if most > 0 && m.users() > most {`,
		breaks: "a bounded mailbox takes one message too many",
	}, {
		name: "stash-behind-what-waits", file: "actor/cell.go",
		old:    "\t\tc.mailbox.prepend(stashed)\n",
		new:    "\t\t_ = stashed\n",
		breaks: "a restart loses the stash",
	}, {
		name: "ask-keeps-its-name", file: "actor/ask.go",
		old:    "\tr := s.newReply(to, wait)\n\tdefer s.temps.remove(r)\n",
		new:    "\tr := s.newReply(to, wait)\n",
		breaks: "each ask from another node leaves a name behind",
	}, {
		name: "ask-still-counts-as-waiting", file: "actor/ask.go",
		old:    "\t\tdefer c.asking.Store(nil)\n",
		new:    "",
		breaks: "an actor that once asked another later gets a false ErrCallCycle",
	}, {
		name: "answered-ask-keeps-its-timer", file: "actor/ask.go",
		old:    "\t\ttimer.Stop()\n\t\tc.sys.temps.remove(r)\n",
		new:    "\t\tif r.err != nil {\n\t\t\ttimer.Stop()\n\t\t}\n\t\tc.sys.temps.remove(r)\n",
		breaks: "each ask leaves a timer behind until its timeout",
	}, {
		name: "answer-reaches-the-next-of-the-slot", file: "actor/ask_names.go",
		old:    `if s := t.slot(n); s.n == n {`,
		new:    `if s := t.slot(n); s.n != 0 {`,
		breaks: "a late answer reaches another ask",
	}, {
		name: "one-restart-too-many", file: "actor/supervise.go",
		old:    `len(h.restarts) >= s.MaxRestarts {`,
		new:    `len(h.restarts) > s.MaxRestarts {`,
		breaks: "an actor is restarted once more than its limit allows",
	}, {
		name: "backoff-starts-over-too-soon", file: "actor/supervise.go",
		old:    `now.Sub(h.last) > max(s.Backoff.Max, s.Backoff.Min) {`,
		new:    `now.Sub(h.last) > s.Within {`,
		breaks: "an actor that keeps failing is restarted each time with the first, shortest delay",
	}, {
		name: "breaker-hears-an-earlier-round", file: "actor/breaker/breaker.go",
		checks: []check{breakerTests},
		old:    `if round != b.round || b.state == Open {`,
		new:    `if b.state == Open {`,
		breaks: "the result of an old call closes a breaker that is running a trial",
	}, {
		name: "cancelled-timer-in-the-mailbox", file: "actor/timer.go",
		old: `	if t.voided {
		return envelope{}, false
	}
	switch {
`,
		new: `	switch {
`,
		breaks: "a timer that was cancelled after its message had reached the mailbox still fires",
	}, {
		name: "stashed-tick-of-the-former-incarnation", file: "actor/timer.go",
		old: `	if s.incarnation != c.incarnation {
		return envelope{}, false
	}
`,
		new:    ``,
		breaks: "a timer's message in the stash outlives a restart",
	}, {
		name: "task-of-a-past-phase", file: "actor/system_shutdown.go",
		old:    "\td.past[p] = true\n",
		new:    "",
		breaks: "a task is added to a phase that has already run, and never runs",
	}, {
		name: "shutdown-goes-on-after-a-strict-failure", file: "actor/system_shutdown.go",
		old:    "\t\t\t\td.fail(err)\n\t\t\t\tbreak\n",
		new:    "\t\t\t\td.fail(err)\n",
		breaks: "a failed strict phase doesn't end the shutdown phases",
	}, {
		name: "phase-does-not-wait-for-the-users", file: "actor/system_shutdown.go",
		old:    `before[p] = append(before[p], all[i-1])`,
		new:    `before[p] = []Phase{all[i-1]}`,
		breaks: "a phase that should come after one of the user's own phases doesn't",
	}, {
		name: "span-ends-before-the-result", file: "actor/tracer.go",
		old:    "\tif err != nil || c.awaiting == 0 {\n\t\ts.end(err)\n\t}\n",
		new:    "\ts.end(err)\n",
		breaks: "the span of a message ends before the write that it waits for",
	}, {
		name: "pause-counts-as-a-good-run", file: "actor/supervise.go",
		old:    `h.last = now.Add(delay)`,
		new:    `h.last = now`,
		breaks: "an actor that fails at each start goes back to the shortest delay after it has waited for the longest",
	}, {
		name: "unwatched-while-it-ends", file: "actor/watch.go",
		old:    "\tif m.word.Load()&watchMask == announced {\n\t\tm.word.Store(unwanted)\n\t}\n",
		new:    "",
		breaks: "the Terminated of a child that has just stopped arrives after Unwatch",
	}, {
		name: "idle-time-starts-over", file: "actor/timer_idle.go",
		old:    `i.arm(c, rest)`,
		new:    `i.arm(c, i.after)`,
		breaks: "a ReceiveTimeout comes up to twice as late as it should",
	}, {
		name: "sender-that-gave-up-stays-in-line", file: "actor/mailbox_ranked.go",
		old:    "\t\tc.mailbox.special.leave(room)\n",
		new:    "",
		breaks: "a sender that waits for room isn't woken, because the room was offered to one that no longer waits",
	}},
}

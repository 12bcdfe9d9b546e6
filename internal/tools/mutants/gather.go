package main

var gather = area{
	name:   "gather",
	checks: []check{gatherTests},
	mutants: []mutant{{
		name: "state-is-adopted-late", file: "persistence/gather.go",
		old:    "\te.adopt(w)\n\tg.join(",
		new:    "\te.seq = w.batch.last()\n\tg.join(",
		breaks: "a command is decided without the effect of the one before it",
	}, {
		name: "journal-limit-is-ignored", file: "persistence/gather.go",
		old:    `if store.checker == nil {`,
		new:    `if store.checker != nil || store.checker == nil {`,
		breaks: "an append exceeds what the journal accepts",
	}, {
		name: "equal-times", file: "persistence/gather.go",
		old:    `return previous.Add(time.Nanosecond)`,
		new:    `return previous`,
		breaks: "repair can't tell the commands of an append apart",
	}, {
		name: "read-before-the-commit", file: "persistence/pipeline.go",
		old:    "\tcase e.gathering != nil:\n\t\te.gathering.addWithoutEvents(ctx, *c)\n",
		new:    "",
		breaks: "a read or a refusal reveals a state that isn't stored",
	}, {
		name: "duplicate-before-the-commit", file: "persistence/filter.go",
		old:    "\tcase e.gathering != nil:\n\t\te.gathering.addDuplicate(ctx, duplicateOf(c, message, known))\n",
		new:    "",
		breaks: "a retry is told of a success that isn't stored",
	}, {
		name: "refusal-before-the-commit", file: "persistence/pipeline.go",
		old:    "\tif e.gathering != nil {\n\t\te.gathering.postponeRefusal",
		new:    "\tif e.gathering != nil && cause == nil {\n\t\te.gathering.postponeRefusal",
		breaks: "a refusal overtakes earlier replies",
	}, {
		name: "redelivery-before-the-commit", file: "persistence/gather.go",
		old:    ` && !e.feeds.known.includesOffset(log, record.Durable().Offset)`,
		new:    ` && log != ""`,
		breaks: "a durable message is confirmed although it isn't stored",
	}, {
		name: "signal-before-the-commit", file: "persistence/entity.go",
		old:    `case e.gathering != nil: // the signal`,
		new:    `case e.gathering != nil && err != nil: // the signal`,
		breaks: "a signal reveals a state that isn't stored",
	}, {
		name: "replies-are-not-copied", file: "persistence/gather.go",
		old:    `c.plan.then[i].value, g.bytes = copied, g.bytes+bytes`,
		new:    `_, _, g.bytes = i, copied, g.bytes+bytes`,
		breaks: "a reply shows the effect of later commands",
	}, {
		name: "failure-is-ignored", file: "persistence/gather.go",
		old:    "\t\tif err == nil {\n\t\t\tthen()",
		new:    "\t\tif err == nil || index > 0 {\n\t\t\tthen()",
		breaks: "a command is answered although its append has failed",
	}, {
		name: "failure-keeps-the-incarnation", file: "persistence/gather.go",
		old:    `if index == g.failsAt {`,
		new:    `if index > g.failsAt {`,
		breaks: "the entity continues without a recovery",
	}, {
		name: "first-command-fails-the-actor", file: "persistence/gather.go",
		old:    `g.failsAt = len(g.waiting) - 1`,
		new:    `g.failsAt = 0`,
		breaks: "the later commands of a failed append get no answer",
	}, {
		name: "then-is-not-last", file: "persistence/gather.go",
		old:    `s.kind == typedAction && !acceptsLaterState`,
		new:    `s.kind == typedAction && acceptsLaterState`,
		breaks: "a Then sees the state after later commands",
	}, {
		name: "unstash-is-not-last", file: "persistence/gather.go",
		old:    `c.plan.stop || c.plan.unstash ||`,
		new:    `c.plan.stop ||`,
		breaks: "waiting commands overtake the stash",
	}, {
		name: "stop-is-not-last", file: "persistence/gather.go",
		old:    `c.plan.stop || c.plan.unstash ||`,
		new:    `c.plan.unstash ||`,
		breaks: "commands are stored after the entity has asked to stop",
	}, {
		name: "deletion-joins", file: "persistence/gather.go",
		old:    `p.verdict != handled || p.deletes ||`,
		new:    `p.verdict != handled ||`,
		breaks: "a deletion runs during another append",
	}, {
		name: "snapshot-of-a-damaged-state", file: "persistence/gather.go",
		old:    "\tg.damaged = true\n",
		new:    "",
		breaks: "a snapshot holds half of an event that was never stored",
	}, {
		name: "panic-discards-earlier-commands", file: "actor/cell_gather.go",
		old:    "\tif !c.isGathering() {\n\t\tc.failed(err)",
		new:    "\tif !c.isGathering() || err != nil {\n\t\tc.failed(err)",
		breaks: "one bad command makes the commands before it fail",
	}, {
		name: "turn-ends-in-a-gathering", file: "actor/cell_turn.go",
		old:    `return c.isGathering()`,
		new:    `return false`,
		breaks: "an entity waits for an append that never starts",
	}, {
		name: "message-overtakes", file: "internal/durablemessages/relay/early.go",
		old:    `return s.run.next < s.index`,
		new:    `return false`,
		breaks: "a durable message is lost, because a later one is stored first",
	}},
}

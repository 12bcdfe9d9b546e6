package main

const ticketsDir = "persistence/cassandra/internal/tickets/"

var cassandra = area{
	name:   "cassandra",
	checks: []check{ticketsSim, ticketsTests},
	mutants: []mutant{{
		name: "top-of-the-same-read", file: ticketsDir + "watch.go",
		old:    "min(promised, w.top))",
		new:    "promised)",
		breaks: "readers advance past the writes of a log that is still registering",
	}, {
		name: "ignores-the-promises", file: ticketsDir + "watch.go",
		old:    "promised = min(promised, r.Promise)",
		new:    "promised = max(promised, r.Promise)",
		breaks: "readers advance past a page that is still being written",
	}, {
		name: "removes-a-row-without-a-seal", file: ticketsDir + "watch.go",
		old:    "return w.enter(sealing, WriteSeal{silent})",
		new:    "return w.enter(changing, Withdraw{silent})",
		breaks: "a writer that was frozen uses a page that readers have passed",
	}, {
		name: "goes-on-after-a-failed-seal", file: ticketsDir + "watch.go",
		old:    "if in.Err != nil {\n\t\t\treturn w.enter(idle",
		new:    "if false {\n\t\t\treturn w.enter(idle",
		breaks: "a writer doesn't notice that readers have stopped waiting for its log",
	}, {
		name: "never-seals", file: ticketsDir + "watch.go",
		old:    "if now-s.at >= SealAfter {",
		new:    "if false {",
		breaks: "a killed process stops all readers",
	}, {
		name: "strands-pages", file: ticketsDir + "watch.go",
		old:    "return p.Time > h.Top && ",
		new:    "return false && ",
		breaks: "the last events of a killed process stay unread",
	}, {
		name: "ignores-the-seal", file: ticketsDir + "writer.go",
		old:    "case result.Seal >= w.joined:",
		new:    "case false:",
		breaks: "a writer that was frozen uses a page that readers have passed",
	}, {
		name: "misses-the-seal-of-a-join", file: ticketsDir + "writer.go",
		old:    "case result.Seal >= w.joined:",
		new:    "case result.Seal > w.joined:",
		breaks: "a writer that was frozen just after registering doesn't notice that its log was sealed",
	}, {
		name: "starts-below-the-top", file: ticketsDir + "writer.go",
		old:    "\t\tw.Clock.Observe(now, result.Top)\n",
		new:    "",
		breaks: "a process with a slow clock writes behind the readers",
	}, {
		name: "goes-on-after-a-failed-join", file: ticketsDir + "writer.go",
		old:    "case result.Err != nil:\n\t\tw.abandonJoin(now, result.Err)\n\tdefault:\n\t\tw.state = aligning",
		new:    "default:\n\t\tw.state = aligning",
		breaks: "a writer uses a log that isn't registered, so readers don't wait for it",
	}, {
		name: "uses-a-page-in-doubt", file: ticketsDir + "writer.go",
		old:    "case result.Err != nil: // the page",
		new:    "case false: // the page",
		breaks: "an event is stored without the ticket by which readers find it",
	}, {
		name: "promises-too-much", file: ticketsDir + "writer.go",
		old:    "promise = min(promise, t-1)",
		new:    "promise = min(promise, t)",
		breaks: "readers advance past a page that is still being written",
	}, {
		name: "rests-while-writing", file: ticketsDir + "writer.go",
		old:    "case w.state == open && len(w.held) == 0 && now-w.usedAt >= withdrawAfter:",
		new:    "case w.state >= open && now-w.usedAt >= withdrawAfter:",
		breaks: "a page is written for a log that readers don't wait for",
	}, {
		name: "forgets-what-it-observes", file: ticketsDir + "clock.go",
		old:    "c.lead, c.last = max(c.lead, t-now), t",
		new:    "c.lead = max(c.lead, 0)",
		breaks: "an append is ordered before an event that the same process has already read",
	}, {
		name: "passes-an-absent-event", file: ticketsDir + "resolution.go",
		old:    "r.endUnless(r.firstAbsent(r.To) != 0, Settle)",
		new:    "r.Next = Resolved",
		breaks: "a late append is missed",
	}, {
		name: "does-not-look-again", file: ticketsDir + "resolution.go",
		old:    "a.Head, a.Head.Highest, RereadEvents",
		new:    "a.Head, a.Head.Highest, Resolved",
		breaks: "readers miss an append that completes just before its ticket is voided",
	}, {
		name: "trusts-a-removable-head", file: ticketsDir + "resolution.go",
		old:    "return h.Settled >= t && !removable",
		new:    "return h.Settled >= t || false && removable",
		breaks: "removing an unused head revives a voided ticket",
	}, {
		name: "takes-events-of-other-tickets", file: ticketsDir + "resolution.go",
		old:    "if e.Offset == r.Ticket.OffsetOf(e.Seq) {",
		new:    "if true {",
		breaks: "an event is read twice",
	}, {
		name: "takes-a-deletion-for-a-loss", file: ticketsDir + "resolution.go",
		old:    "case RereadHead:\n\t\tr.Head = a.Head\n",
		new:    "case RereadHead:\n",
		breaks: "a concurrent deletion stops a reader",
	}},
}

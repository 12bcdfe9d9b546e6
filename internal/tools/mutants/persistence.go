package main

var persistence = area{
	name:   "persistence",
	checks: []check{persistenceTests, deliveryTests, journalSim, sqliteTests},
	mutants: []mutant{{
		name: "claim-does-not-fence", file: "persistence/head.go",
		old:    "\th.Fence = epoch\n",
		new:    "\th.Fence = actor.Epoch{}\n",
		breaks: "a replaced owner can still write",
	}, {
		name: "gap-in-the-numbers", file: "persistence/head.go",
		old:    `first != h.Highest+1 {`,
		new:    `first <= h.Highest {`,
		breaks: "events are stored after a gap in the sequence numbers",
	}, {
		name: "snapshot-of-a-former-owner", file: "persistence/memory.go",
		old:    `if _, err := entry.head.Claim(s.PersistenceID, s.Epoch); err != nil {`,
		new:    `if _, err := entry.head.Claim(s.PersistenceID, entry.head.Fence); err != nil {`,
		breaks: "a replaced owner overwrites the new owner's snapshot",
	}, {
		name: "snapshot-ahead-of-the-journal", file: "persistence/replay.go",
		old:    `if snap.Seq > r.highest {`,
		new:    `if snap.Seq > r.highest && r.highest > 0 {`,
		breaks: "an actor recovers a state whose events are missing from the journal",
	}, {
		name: "replay-that-ends-early", file: "persistence/replay.go",
		old:    `if r.seq != r.highest {`,
		new:    `if r.seq > r.highest {`,
		breaks: "an actor recovers without its last events",
	}, {
		name: "failed-commit-is-no-doubt", file: "persistence/sqlite/writer.go",
		old:    `fmt.Errorf("%w: the commit failed: %w", persistence.ErrInDoubt,`,
		new:    `fmt.Errorf("%w: the commit failed: %w", persistence.ErrUnavailable,`,
		checks: []check{sqliteTests},
		breaks: "a caller is told that nothing was stored although something may have been",
	}, {
		name: "snapshot-past-the-fence", file: "persistence/sqlite/store.go",
		old:    "\t\t\t\t_, err := h.Claim(snap.PersistenceID, snap.Epoch)\n\t\t\t\treturn h, err\n",
		new:    "\t\t\t\t_, err := h.Claim(snap.PersistenceID, h.Fence)\n\t\t\t\treturn h, err\n",
		checks: []check{sqliteTests},
		breaks: "a replaced owner stores a snapshot",
	}, {
		name: "hole-in-the-replay", file: "persistence/internal/paging/replay.go",
		old: `			if e.Seq != next {
				return missing(id, next)
			}
`,
		new: `			next = e.Seq
`,
		checks: []check{sqliteTests},
		breaks: "a replay skips events that are missing in the middle",
	}, {
		name: "replay-forgets-commands", file: "persistence/replay.go",
		old:    "\t\tr.window.add(o, nil)\n",
		new:    "",
		breaks: "a command that is retried after a restart takes effect twice",
	}, {
		name: "write-in-doubt-is-applied", file: "persistence/pipeline.go",
		old:    "w *write, err error) {\n\tif err != nil {",
		new:    "w *write, err error) {\n\tif err != nil && !errors.Is(err, ErrInDoubt) {",
		breaks: "a command is answered although its events may not be stored",
	}, {
		name: "deletion-forgets-deliveries", file: "persistence/deduplication.go",
		old:    ` && !(hasPosition && e.feeds.precedesDeletion(c)):`,
		new:    `:`,
		breaks: "a redelivered message brings deleted data back",
	}, {
		name: "requests-displace-producers", file: "persistence/window.go",
		old:    `entryClass{e.Origin.Kind(), e.Number != 0}`,
		new:    `entryClass{0, e.Number != 0}`,
		breaks: "a busy entity stores a redelivered message again",
	}, {
		name: "forwarders-share-an-id", file: "internal/storage/deliveries/attempt.go",
		old:    `p.entityKey(receiver.Name())`,
		new:    `p.entityKey("")`,
		breaks: "a forwarded message is confirmed without being stored",
	}, {
		name: "second-step-is-a-duplicate", file: "persistence/steps.go",
		old:    "\tcase s.earlier == deliveries.Stored:\n\t\treturn !s.byType\n",
		new:    "\tcase s.earlier == deliveries.Stored:\n\t\treturn false\n",
		breaks: "the second command that carries a delivery is dropped",
	}, {
		name: "stripes-in-a-simulation", file: "persistence/stripe.go",
		old:    "cfg.Seed != 0 || cfg.Executor != nil",
		new:    "cfg.Seed != 0 && cfg.Executor != nil",
		breaks: "the timers of a repeatable run depend on the machine's processors",
	}},
}

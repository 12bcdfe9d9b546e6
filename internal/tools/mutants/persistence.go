package main

var persistence = area{
	name:   "persistence",
	checks: []check{persistenceTests, journalSim, sqliteTests},
	mutants: []mutant{{
		name: "snapshot-forgets-commands", file: "persistence/recover.go",
		old:    "\t\t\tfor _, o := range commands {\n\t\t\t\tr.window.add(o)\n\t\t\t}\n",
		new:    "\t\t\t_ = commands\n",
		breaks: "a command has a second effect if a snapshot was taken in between",
	}, {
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
		name: "deleted-beyond-the-end", file: "persistence/head.go",
		old:    `max(h.DeletedTo, min(seq, h.Highest))`,
		new:    `max(h.DeletedTo, seq)`,
		breaks: "a deletion also covers events that are stored later",
	}, {
		name: "snapshot-of-a-former-owner", file: "persistence/memory.go",
		old:    `if _, err := entry.head.Claim(s.PersistenceID, s.Epoch); err != nil {`,
		new:    `if _, err := entry.head.Claim(s.PersistenceID, entry.head.Fence); err != nil {`,
		breaks: "a replaced owner overwrites the new owner's snapshot",
	}, {
		name: "snapshot-ahead-of-the-journal", file: "persistence/recover.go",
		old:    `if snap.Seq > highest {`,
		new:    `if snap.Seq > highest && highest > 0 {`,
		breaks: "an actor recovers a state whose events are missing from the journal",
	}, {
		name: "replay-that-ends-early", file: "persistence/recover.go",
		old:    `if r.seq != highest {`,
		new:    `if r.seq > highest {`,
		breaks: "an actor recovers without its last events",
	}, {
		name: "permit-is-kept", file: "persistence/recover.go",
		old:    "\tdefer permits.release()\n\tif err := ctx.Err(); err != nil { // the actor stopped while this waited for its permit\n\t\treturn r, err\n\t}\n",
		new:    "\tif err := ctx.Err(); err != nil { // the actor stopped while this waited for its permit\n\t\treturn r, err\n\t}\n\tdefer permits.release()\n",
		breaks: "every actor that stops while it waits for its recovery leaks a permit",
	}, {
		name: "deletes-its-own-snapshot", file: "persistence/snapshotting.go",
		old:    `DeleteSnapshots(l, a.cfg.ID, 0, kept[0]-1)`,
		new:    `DeleteSnapshots(l, a.cfg.ID, 0, kept[0])`,
		breaks: "the snapshot before the oldest remaining event is deleted",
	}, {
		name: "deletion-that-stays-incomplete", file: "persistence/erase.go",
		old:    "\t\tr.erase = deletion - 1\n",
		new:    "\t\tr.erase = 0\n",
		breaks: "what a failed deletion has left stays in the journal",
	}, {
		name: "snapshot-of-a-part", file: "persistence/snapshotting.go",
		old:    "\tif a.cfg.partial() {\n\t\treturn\n\t}\n",
		new:    "",
		breaks: "an actor that skipped its recovery saves a state that lacks the earlier events",
	}, {
		name: "two-snapshots-at-once", file: "persistence/sourced.go",
		old:    `if !a.saving && a.snapshotDue(before, events) {`,
		new:    `if a.snapshotDue(before, events) {`,
		breaks: "a snapshot starts while the previous one is still being saved",
	}, {
		name: "replaced-owner-is-restarted", file: "persistence/sourced.go",
		old:    "\t\tctx.Stop(ctx.Self())\n\t\tctx.Fail(err)\n",
		new:    "\t\tctx.Fail(err)\n",
		breaks: "a replaced owner is restarted again and again",
	}, {
		name: "snapshot-once-every-event", file: "persistence/snapshotting.go",
		old:    `before/every != a.seq/every {`,
		new:    `before%every <= a.seq%every {`,
		breaks: "snapshots are taken at the wrong events",
	}, {
		name: "head-is-read-before-the-lock", file: "persistence/sqlite/transaction.go",
		old:    `"BEGIN IMMEDIATE"`,
		new:    `"BEGIN"`,
		checks: []check{sqliteTests},
		breaks: "two processes decide based on the same head",
	}, {
		name: "heads-outlive-other-writers", file: "persistence/sqlite/transaction.go",
		old:    `if tx.version != was || `,
		new:    `if tx.version < was || `,
		checks: []check{sqliteTests},
		breaks: "a store doesn't notice that another process has written to an id",
	}, {
		name: "given-up-and-written", file: "persistence/internal/groupcommit/queue.go",
		old:    `return r.state.CompareAndSwap(waiting, taken)`,
		new:    `return r.state.CompareAndSwap(waiting, taken) || true`,
		checks: []check{sqliteTests},
		breaks: "a write is carried out although its caller was told that it wasn't",
	}, {
		name: "failed-commit-is-no-doubt", file: "persistence/sqlite/writer.go",
		old:    `fmt.Errorf("%w: the commit failed: %w", persistence.ErrInDoubt,`,
		new:    `fmt.Errorf("%w: the commit failed: %w", persistence.ErrUnavailable,`,
		checks: []check{sqliteTests},
		breaks: "a caller is told that nothing was stored although something may have been",
	}, {
		name: "write-under-way-is-no-doubt", file: "persistence/internal/groupcommit/queue.go",
		old:    `fmt.Errorf("%w: the write was under way: %w", persistence.ErrInDoubt,`,
		new:    `fmt.Errorf("%w: the write was under way: %w", persistence.ErrUnavailable,`,
		checks: []check{sqliteTests},
		breaks: "a caller that gave up waiting for a write is told that nothing was stored",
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
		name: "damaged-snapshot-is-used", file: "persistence/sqlite/row.go",
		old:    `if int64(s.Checksum()) != c.crc {`,
		new:    `if int64(s.Checksum()) != c.crc && len(s.Payload) == 0 {`,
		checks: []check{sqliteTests},
		breaks: "a snapshot with a wrong checksum is used for recovery",
	}, {
		name: "last-event-is-not-deleted", file: "persistence/sqlite/transaction.go",
		old:    `"DELETE FROM event WHERE head = ? AND seq <= ?"`,
		new:    `"DELETE FROM event WHERE head = ? AND seq < ?"`,
		checks: []check{sqliteTests},
		breaks: "each deletion leaves one event in the file",
	}, {
		name: "handled-before-it-is-noted", file: "persistence/projection/target.go",
		old:    "\tif err := t.Save(ctx, name, epoch, from, to); err != nil {\n\t\treturn ofStore(err)\n\t}\n\tcallOf(ctx).consumed.Store(true)\n\treturn t.handle(ctx, events)\n",
		new:    "\tif err := t.handle(ctx, events); err != nil {\n\t\treturn err\n\t}\n\treturn t.Save(ctx, name, epoch, from, to)\n",
		checks: []check{projectionTests},
		breaks: "an at-most-once projection handles an event again after a failure",
	}, {
		name: "reminder-delivered-twice-at-once", file: "persistence/reminder/internal/core/scheduler.go",
		old:    `		case held:`,
		new:    `		case held && false:`,
		checks: []check{reminderCore},
		breaks: "a reminder is sent again while its entity is still handling it",
	}, {
		name: "reminder-set-during-its-delivery", file: "persistence/reminder/internal/core/scheduler.go",
		old:    `s.look = true // a reminder`,
		new:    `s.look = false // a reminder`,
		checks: []check{reminderCore},
		breaks: "a reminder that an entity sets again when it arrives is delivered late",
	}, {
		name: "reminder-skips-an-occurrence", file: "persistence/reminder/internal/core/occurrence.go",
		old:    `d.advance(d.Missed, Latest())`,
		new:    `d.advance(d.Missed+1, Latest())`,
		checks: []check{reminderCore},
		breaks: "every other occurrence of a repeating reminder is skipped",
	}, {
		name: "outcome-of-a-former-reminder", file: "persistence/reminder/memory.go",
		old:    `r == nil || r.Revision != c.Revision || !r.Due.Equal(c.Due)`,
		new:    `r == nil || !r.Due.Equal(c.Due)`,
		checks: []check{reminderTests},
		breaks: "the confirmation of a reminder removes the one that replaced it",
	}, {
		name: "last-number-counts-as-new", file: "persistence/command.go",
		old:    `if !ok || id.Number > o.id.Number {`,
		new:    `if !ok || id.Number > 0 && id.Number >= o.id.Number {`,
		breaks: "a repeated command of a sender that numbers its commands has a second effect",
	}, {
		name: "repetition-renews-a-command", file: "persistence/command.go",
		old:    `o, ok = w.commands.Peek(id.Key)`,
		new:    `o, ok = w.commands.Get(id.Key)`,
		breaks: "an actor remembers other commands after a recovery than before",
	}, {
		name: "replay-forgets-commands", file: "persistence/recover.go",
		old:    "\tr.window.add(o)\n\treturn nil\n",
		new:    "\t_ = o\n\treturn nil\n",
		breaks: "a command that comes again after a restart has a second effect",
	}, {
		name: "command-is-only-remembered-in-the-journal", file: "persistence/sourced.go",
		old:    "a.window.add(*done)",
		new:    "_ = done",
		breaks: "a command that comes again has a second effect, unless its actor has restarted meanwhile",
	}, {
		name: "answer-to-a-later-command", file: "persistence/command.go",
		old:    "\tif id.Number < o.id.Number {\n\t\to = outcome{id: id}\n\t}\n",
		new:    "",
		breaks: "a late repetition of a numbered command gets the answer to a later command of its sender",
	}, {
		name: "last-snapshot-outlives-the-deletion", file: "persistence/snapshotting.go",
		old:    `if snap.Seq <= a.erased {`,
		new:    `if snap.Seq < a.erased {`,
		breaks: "a snapshot that was being saved when an actor deleted its data stays in the store",
	}},
}

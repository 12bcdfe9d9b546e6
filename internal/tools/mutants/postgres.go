package main

var postgres = area{
	name:   "postgres",
	checks: []check{postgresTests},
	mutants: []mutant{{
		name: "former-writer-goes-on", file: "persistence/postgres/transaction.go",
		old:    `WHERE w.id <> $2`,
		new:    `WHERE w.id <> $2 AND false`,
		breaks: "a replaced owner can still append, because it doesn't look at the head",
	}, {
		name: "append-under-way-is-passed-over", file: "persistence/postgres/takeover.go",
		old:    `h.locked = h.locked || slices.Contains(tx.former, h.writer)`,
		new:    `_ = h`,
		breaks: "a new owner doesn't wait for the append that is under way, and the former one can go on",
	}, {
		name: "locked-id-delays-the-others", file: "persistence/postgres/transaction.go",
		old:    `FOR NO KEY UPDATE SKIP LOCKED) h`,
		new:    `FOR NO KEY UPDATE) h`,
		breaks: "one id that another process has locked keeps all others from being written",
	}, {
		name: "readers-overlook-a-transaction", file: "persistence/postgres/transaction.go",
		old:    `LOCK TABLE @event IN ROW EXCLUSIVE MODE`,
		new:    `LOCK TABLE @event IN ROW SHARE MODE`,
		breaks: "a projection misses the events of a transaction that commits after a later one",
	}, {
		name: "claims-outlive-their-row", file: "persistence/postgres/append.go",
		old:    "\tw.claims.heads.Purge()\n",
		new:    "",
		breaks: "a writer that was dismissed gets a new row, and appends to ids that others own by now",
	}, {
		name: "append-in-doubt-is-repeated", file: "persistence/postgres/append.go",
		old:    `w.settle(appends, true, err, deadline)`,
		new:    `w.settle(appends, false, err, deadline)`,
		breaks: "a caller is told that its events were refused, although they are stored",
	}, {
		name: "refused-append-counts-as-stored", file: "persistence/postgres/append.go",
		old:    `return len(answer) == 1 && answer[0] == 1, nil`,
		new:    `return len(answer) == 1, nil`,
		breaks: "events of a writer that was dismissed are confirmed and lost",
	}, {
		name: "connection-is-kept-in-doubt", file: "persistence/postgres/append.go",
		old:    "\tstored, err := w.call(ctx, conn.Conn(), appends)\n\tconn.Release()\n",
		new:    "\tdefer conn.Release()\n\tstored, err := w.call(ctx, conn.Conn(), appends)\n",
		breaks: "writers that want to know what was stored wait for each other's connections",
	}, {
		name: "newer-epoch-is-no-fence", file: "persistence/postgres/claims.go",
		old:    `head.fence == w.epoch`,
		new:    `!w.epoch.Older(head.fence)`,
		breaks: "an append with a newer epoch doesn't shut out the older one",
	}, {
		name: "gap-behind-a-claim", file: "persistence/postgres/claims.go",
		old:    `head.highest+1 == w.events[0].Seq`,
		new:    `head.highest < w.events[0].Seq`,
		breaks: "events are stored after a gap in the sequence numbers",
	}, {
		name: "claim-that-nobody-knows-of", file: "persistence/postgres/claims.go",
		old:    `if h.writer == tx.writer && !h.locked && h.Highest > 0 {`,
		new:    `if !h.locked && h.Highest > 0 {`,
		breaks: "a writer that isn't entered in the head appends without looking, and the next owner can't stop it",
	}, {
		name: "locked-id-is-awaited-forever", file: "persistence/postgres/writer.go",
		old:    `if t, ok := until[p.request]; ok {`,
		new:    `if t, ok := until[p.request]; !ok {`,
		breaks: "a write to an id that stays locked never fails",
	}, {
		name: "close-forgets-who-waits-for-a-lock", file: "persistence/postgres/writer.go",
		old:    "\tfor len(w.parked) > 0 {\n\t\ttime.Sleep(lockRetry)\n\t\tw.unpark()\n\t}\n",
		new:    "",
		breaks: "a write that waits for a locked id when the store closes is neither stored nor answered",
	}, {
		name: "taken-over-and-still-written", file: "persistence/postgres/owner.go",
		old: `		if _, err := tx.Exec(ctx, qualify(dismissAllSQL, cfg.schema())); err != nil {
			return err
		}
`,
		new:    "",
		breaks: "the former owner of a journal can still append to it",
	}, {
		name: "take-over-waits-for-nobody", file: "persistence/postgres/owner.go",
		old:    `LOCK TABLE @head IN EXCLUSIVE MODE`,
		new:    `LOCK TABLE @head IN SHARE MODE`,
		breaks: "a transaction of a journal's former owner commits after the take-over",
	}},
}

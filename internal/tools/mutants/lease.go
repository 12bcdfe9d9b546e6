package main

var lease = area{
	name:   "lease",
	checks: []check{leaseTests, clusterTests, leaseSim},
	mutants: []mutant{{
		name: "believed-from-the-answer-on", file: "cluster/lease/renew.go",
		old:    `l.until = start.Add(l.validFor())`,
		new:    `l.until = clock.Now().Add(l.validFor())`,
		breaks: "the holder overestimates the validity of its lease by the store's response time",
	}, {
		name: "believed-for-the-whole-time", file: "cluster/lease/lease.go",
		old:    `return s.TTL - s.TTL/10`,
		new:    `return s.TTL`,
		breaks: "no margin is left for clocks that run at different speeds",
	}, {
		name: "taken-from-one-who-renews", file: "cluster/lease/lease.go",
		old:    `if l.seen != found {`,
		new:    `if l.seen.Owner != found.Owner {`,
		breaks: "a holder that renews its lease loses it after one TTL",
	}, {
		name: "token-stays", file: "cluster/lease/lease.go",
		old:    `Owner: l.Owner, Token: found.Token + 1, TTL: l.TTL}`,
		new:    `Owner: l.Owner, Token: found.Token, TTL: l.TTL}`,
		breaks: "two holders have the same fencing token",
	}, {
		name: "late-renewal-holds-again", file: "cluster/lease/renew.go",
		old:    "\tcase !l.held: // the lease expired or was released during the renewal\n",
		new:    "",
		breaks: "a renewal that is answered too late restarts the timers of a lost lease",
	}, {
		name: "any-version-may-be-swapped", file: "cluster/lease/memory.go",
		old:    `if m.records[name].Version != old.Version {`,
		new:    `if m.records[name].Version < old.Version {`,
		breaks: "a record is replaced by one that was derived from an older version",
	}, {
		name: "refused-transaction-counts", file: "cluster/lease/etcd/store.go",
		old:    `case !done:`,
		new:    `case !done && old.Version == 0:`,
		breaks: "a writer that was overtaken believes that it holds the lease",
		checks: []check{etcdTests},
	}},
}

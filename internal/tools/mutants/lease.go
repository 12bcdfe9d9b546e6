package main

var lease = area{
	name:   "lease",
	checks: []check{leaseTests, clusterTests, leaseSim},
	mutants: []mutant{{
		name: "believed-from-the-answer-on", file: "cluster/lease/renew.go",
		old:    `l.until = start.Add(l.validFor())`,
		new:    `l.until = clock.Now().Add(l.validFor())`,
		breaks: "the holder believes in its lease for too long, by the time the store took to answer",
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
		old:    "\tcase !l.held: // it expired before the answer came\n",
		new:    "",
		breaks: "a renewal that is answered too late restarts the timers of a lost lease",
	}, {
		name: "empty-folder-is-as-good", file: "cluster/lease/file.go",
		old:    ` || old.Version > 0 && !slices.Contains(versions, old.Version) {`,
		new:    ` || slices.Contains(versions, 0) {`,
		breaks: "an owner whose disk is no longer mounted goes on renewing its lease in the empty folder",
	}, {
		name: "any-version-may-be-swapped", file: "cluster/lease/memory.go",
		old:    `if m.records[name].Version != old.Version {`,
		new:    `if m.records[name].Version < old.Version {`,
		breaks: "a record is replaced by one that was derived from an older version",
	}, {
		name: "deleted-object-comes-back", file: "cluster/lease/kubernetes/object.go",
		old:    "`json:\"uid,omitempty\"`",
		new:    "`json:\"-\"`",
		breaks: "a holder that renews its lease recreates the object after it was deleted",
		checks: []check{kubernetesTests},
	}, {
		name: "any-version-of-an-object-will-do", file: "cluster/lease/kubernetes/store.go",
		old:    `if err == nil && found.record.Version != version {`,
		new:    `if err == nil && found.record.Version < version {`,
		breaks: "a writer that was overtaken reads the newer version and replaces it",
		checks: []check{kubernetesTests},
	}, {
		name: "refused-transaction-counts", file: "cluster/lease/etcd/store.go",
		old:    `case !done:`,
		new:    `case !done && old.Version == 0:`,
		breaks: "a writer that was overtaken believes that it holds the lease",
		checks: []check{etcdTests},
	}, {
		name: "change-sent-to-every-member", file: "internal/platform/etcd.go",
		old:    `return e.tell(ctx, "/v3/kv/txn", token, body, &answer)`,
		new:    `return e.ask(ctx, "/v3/kv/txn", token, body, &answer)`,
		breaks: "a writer whose answer was lost is told that another writer was faster",
		checks: []check{platformTests},
	}, {
		name: "waits-for-its-own-ttl", file: "cluster/lease/lease.go",
		old:    `if now.Sub(l.seenAt) >= found.TTL {`,
		new:    `if now.Sub(l.seenAt) >= l.TTL {`,
		breaks: "an owner with a shorter TTL takes the lease from a holder that still relies on it",
	}, {
		name: "acquired-during-the-release", file: "cluster/lease/lease.go",
		old:    "\tl.stop() // it may have been acquired in the meantime\n",
		new:    "",
		breaks: "an owner that releases the lease while it is getting it believes that it holds what it has given back",
	}},
}

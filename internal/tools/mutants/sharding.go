package main

var sharding = area{
	name:   "sharding",
	checks: []check{shardingCore, shardingTests, shardingSim},
	mutants: []mutant{{
		name: "entities-run-without-a-lease", file: "sharding/shard.go",
		old:    `return sh.leased == nil || sh.leased()`,
		new:    `return true`,
		breaks: "a process that wakes after a long pause handles messages of entities that have started elsewhere",
	}, {
		name: "lease-stays-behind", file: "sharding/shardlease.go",
		old:    `return struct{}{}, own.Release(ctx)`,
		new:    `return struct{}{}, nil`,
		breaks: "a shard that has moved away keeps its lease, and never starts again",
	}, {
		name: "shards-move-when-the-store-stumbles", file: "sharding/shardlease.go",
		old:    `return 3 * at.RenewEvery`,
		new:    `return 0 * at.RenewEvery`,
		breaks: "a node gives up all its shards when the store of leases fails once",
	}, {
		name: "gap-of-a-crashed-host-is-filled", file: "sharding/remember/homes.go",
		old:    `if placed >= shards {`,
		new:    `if placed < shards {`,
		checks: []check{rememberTests},
		breaks: "while a crashed node restarts, other shards move to it",
	}, {
		name: "shards-stay-where-no-lease-is", file: "sharding/shardlease.go",
		old:    "			l.away = away\n",
		new:    "",
		breaks: "a node that doesn't reach the store of leases keeps getting shards",
	}, {
		name: "reordered-word-of-a-region", file: "sharding/internal/core/coordinator.go",
		old:    "\tif h.Seq <= p.seq {\n\t\treturn\n\t}\n",
		new:    "",
		breaks: "an older message from a region undoes a newer one",
	}, {
		name: "repeated-registration", file: "sharding/internal/core/coordinator.go",
		old:    `if dead(c.roster.Status(h.From)) || p != nil && h.Seq <= p.seq {`,
		new:    `if dead(c.roster.Status(h.From)) {`,
		breaks: "a delayed registration undoes what the region has reported since",
	}, {
		name: "goes-on-beside-a-newer-term", file: "sharding/internal/core/coordinator.go",
		old:    "\t\tc.retired = true\n\t\tc.note",
		new:    "\t\tc.note",
		breaks: "a replaced coordinator keeps granting shards",
	}, {
		name: "started-under-an-older-grant", file: "sharding/internal/core/coordinator.go",
		old:    `s.owner == p && s.epoch == m.Grant.Epoch {`,
		new:    `s.owner == p {`,
		breaks: "a late confirmation of an older grant confirms the present one",
	}, {
		name: "held-for-an-older-hand-off", file: "sharding/internal/core/handoff.go",
		old:    `	if !ok || c.handOffs[i].owner != p || c.handOffs[i].stopping {`,
		new:    `	if i >= len(c.handOffs) || !ok && false || c.handOffs[i].owner != p || c.handOffs[i].stopping {`,
		breaks: "a region that held messages back for an earlier hand-off counts as doing so for this one",
	}, {
		name: "no-margin-for-the-shards-of-the-dead", file: "sharding/internal/core/peer.go",
		old:    "\tfor _, g := range c.roster.Gone(now, c.Margin) {\n\t\tif g.Node == n {",
		new:    "\tfor _, g := range c.roster.Gone(now, 0) {\n\t\tif g.Node == n {",
		breaks: "a shard is granted again while a node that was declared dead may still host it",
	}, {
		name: "grants-before-it-can-know-the-dead", file: "sharding/internal/core/coordinator.go",
		old:    `return c.roster.Knows(now, c.Margin)`,
		new:    `return true`,
		breaks: "a coordinator on a new member grants shards of a host that died before it joined",
	}, {
		name: "does-not-wait-for-the-dead", file: "sharding/internal/core/coordinator.go",
		old:    `if c.peers[g.Node] == nil && !c.quit[g.Node] {`,
		new:    `if c.peers[g.Node] != nil && !c.quit[g.Node] {`,
		breaks: "a new coordinator grants shards at once that a host which has just died may still run",
	}, {
		name: "two-grants-of-one-epoch", file: "sharding/internal/core/shard.go",
		old:    "\tc.Count++\n\tp :=",
		new:    "\tc.Count = max(c.Count, 1)\n\tp :=",
		breaks: "two grants have the same epoch",
	}, {
		name: "home-is-told-during-a-hand-off", file: "sharding/internal/core/shard.go",
		old:    `return s.owner != nil && s.owner.registered && s.started && !s.stopping && s.handOff == nil`,
		new:    `return s.owner != nil && s.owner.registered && s.started && !s.stopping`,
		breaks: "during a hand-off, a region is told that the stopping owner is the shard's home",
	}, {
		name: "grants-to-who-leaves", file: "sharding/internal/core/shard.go",
		old:    `!p.proxy && !p.leaving && !p.draining &&`,
		new:    `!p.proxy && !p.draining &&`,
		breaks: "a shard is moved to a region that is about to leave",
	}, {
		name: "ignores-leases-of-strangers", file: "sharding/internal/core/coordinator.go",
		old:    `return append(nodes, c.strangers()...)`,
		new:    `return nodes`,
		breaks: "a coordinator grants shards that a host runs which it doesn't know, such as one of another cluster",
	}, {
		name: "grant-of-an-earlier-session", file: "sharding/internal/core/region.go",
		old:    `r.session != 0 && r.session == m.Session`,
		new:    `r.session != 0`,
		breaks: "a region hosts a shard that was granted to it before it lost its lease",
	}, {
		name: "homes-undo-the-hold", file: "sharding/internal/core/handoff.go",
		old:    "\tc.flush() // send pending homes first, or they would undo the hold\n",
		new:    "",
		breaks: "a region holds messages back, and is then told the old home again",
	}, {
		name: "moves-on-without-the-unreachable", file: "sharding/internal/core/handoff.go",
		old:    `if !p.registered || h.must && c.unreachable[p.node] {`,
		new:    `if !p.registered || c.unreachable[p.node] {`,
		breaks: "a shard is moved for balance although an unreachable region still sends to its owner",
	}, {
		name: "stopped-under-an-older-grant", file: "sharding/internal/core/peer.go",
		old:    `	if s.owner != p || s.epoch != g.Epoch {`,
		new:    `	if s.owner != p {`,
		breaks: "the late report that an older grant has ended removes the present one",
	}, {
		name: "grant-on-its-way-is-lost", file: "sharding/internal/core/peer.go",
		old:    `s.owner == p && s.started && (!ok || epoch != s.epoch) {`,
		new:    `s.owner == p && (!ok || epoch != s.epoch) {`,
		breaks: "a registration that crosses a grant makes the coordinator grant the shard twice",
	}, {
		name: "older-claim-wins", file: "sharding/internal/core/peer.go",
		old:    `	case s.epoch.Older(e):`,
		new:    `	case s.epoch.Older(e) || s.owner != p:`,
		breaks: "of two claims the later to arrive wins, instead of the newer grant",
	}, {
		name: "order-of-an-older-term", file: "sharding/internal/core/region.go",
		old:    `case r.ended || c < 0:`,
		new:    `case r.ended:`,
		breaks: "a region obeys a replaced coordinator",
	}, {
		name: "reordered-order", file: "sharding/internal/core/region.go",
		old: `	if h.Seq <= r.termSeq {
		return false
	}
`,
		new:    ``,
		breaks: "an older command from the coordinator undoes a newer one",
	}, {
		name: "registered-with-the-former-coordinator", file: "sharding/internal/core/region.go",
		old:    `r.term, r.termSeq, r.registered = h.Term, 0, false`,
		new:    `r.term, r.termSeq = h.Term, 0`,
		breaks: "a region assumes that a new coordinator already knows it",
	}, {
		name: "late-grant-is-hosted", file: "sharding/internal/core/hosting.go",
		old:    `if r.leaving || r.draining || r.proxy() || !r.void[g.Shard].Older(g.Epoch) {`,
		new:    `if r.leaving || r.proxy() {`,
		breaks: "a grant that was given up arrives late and starts a second instance",
	}, {
		name: "hosts-before-others-know-it-is-up", file: "sharding/internal/core/hosting.go",
		old:    `if r.roster.Self().UpNumber == 0 || !r.registered {`,
		new:    `if !r.registered {`,
		breaks: "a node hosts a shard that the coordinator's successor wouldn't know about if both died",
	}, {
		name: "older-grant-replaces-a-newer", file: "sharding/internal/core/hosting.go",
		old:    `case h != nil && g.Epoch.Older(h.epoch):`,
		new:    `case h != nil && g.Epoch.Older(h.epoch) && h.stopping:`,
		breaks: "a region stops a shard because of an older grant",
	}, {
		name: "older-home-is-believed", file: "sharding/internal/core/region.go",
		old:    `if h.epoch.Older(home.Epoch) {`,
		new:    `if h.epoch != home.Epoch {`,
		breaks: "a region stops a shard because an older message named another home",
	}, {
		name: "opens-what-stops", file: "sharding/internal/core/region.go",
		old:    `if h.epoch == home.Epoch && !h.stopping {`,
		new:    `if h.epoch == home.Epoch {`,
		breaks: "a region sends messages to a shard that it is handing off",
	}, {
		name: "late-hand-off", file: "sharding/internal/core/hosting.go",
		old:    `if h == nil || h.epoch != g.Epoch {`,
		new:    `if h == nil {`,
		breaks: "a late command to hand off an older grant stops the present one",
	}, {
		name: "last-sent-of-an-older-term", file: "sharding/internal/core/region.go",
		old:    `if m.Term == r.term && !r.ended {`,
		new:    `if !r.ended {`,
		breaks: "a region answers a hand-off of a replaced coordinator",
	}, {
		name: "says-last-before-it-holds", file: "sharding/internal/core/hosting.go",
		old:    "\t\t\tr.hold(s, held)\n\t\t}\n\t}\n\tif m.Owner",
		new:    "\t\t\tdefer r.hold(s, held)\n\t\t}\n\t}\n\tif m.Owner",
		breaks: "messages arrive after the region has said that it will send no more",
	}, {
		name: "leaves-with-messages-in-hand", file: "sharding/internal/core/region.go",
		old:    `if !r.withdrawn && !r.misfit && r.wanted > 0 {`,
		new:    `if r.withdrawn && !r.misfit && r.wanted > 0 {`,
		breaks: "a node leaves while messages for entities still wait in it",
	}, {
		name: "hosts-before-it-is-registered", file: "sharding/internal/core/hosting.go",
		old:    `if r.roster.Self().UpNumber == 0 || !r.registered {`,
		new:    `if r.roster.Self().UpNumber == 0 {`,
		breaks: "a region hosts a shard granted by a dead coordinator, whose successor doesn't know that region",
	}, {
		name: "late-hand-off-of-a-kept-shard", file: "sharding/internal/core/hosting.go",
		old:    `	if h.kept && !must {`,
		new:    `	if h.kept && !must && h.stopping {`,
		breaks: "a region stops a shard that it was allowed to keep, while others send to it again",
	}, {
		name: "keeps-what-it-must-give-up", file: "sharding/internal/core/hosting.go",
		old:    `if h == nil || !h.stopping || h.must || r.leaving || r.ended {`,
		new:    `if h == nil || !h.stopping || r.leaving || r.ended {`,
		breaks: "a region keeps a shard that another region has under a newer grant",
	}, {
		name: "moves-a-shard-twice", file: "sharding/internal/core/handoff.go",
		old:    `if !s.stays() || c.round[uint32(id)] {`,
		new:    `if !s.stays() {`,
		breaks: "a shard moves twice in one round",
	}, {
		name: "moves-what-an-operator-has-placed", file: "sharding/internal/core/handoff.go",
		old:    `i >= 0 && i == s.owner.host {`,
		new:    `i > len(c.hosts) && i == s.owner.host {`,
		breaks: "a shard doesn't stay on the node that an operator has chosen for it",
	}, {
		name: "remote-message-overtakes-the-waiting", file: "sharding/table.go",
		checks: []check{shardingTests, shardingSim},
		old:    `(s.open || h.hops > 0 && s.local.admitted):`,
		new:    `(s.open || h.hops > 0):`,
		breaks: "a message from another node overtakes those that waited for the shard",
	}, {
		name: "delivers-to-a-shard-that-stops", file: "sharding/table.go",
		checks: []check{shardingTests, shardingSim},
		old:    `case s.local != nil && !s.local.stopping && (s.open`,
		new:    `case s.local != nil && (s.open`,
		breaks: "messages reach a shard during its hand-off and start entities in it",
	}, {
		name: "marker-before-the-last-messages", file: "sharding/table.go",
		checks: []check{shardingTests, shardingSim},
		old:    "\ts.sending.Lock() // waits for the others\n\tdefer s.sending.Unlock()\n",
		new:    "",
		breaks: "a region says that it has sent its last message for a shard while senders are still writing theirs",
	}, {
		name: "leftovers-behind-what-came-later", file: "sharding/table.go",
		checks: []check{shardingTests, shardingSim},
		old:    `s.held = append(waiting, s.held...)`,
		new:    `s.held = append(s.held, waiting...)`,
		breaks: "messages that waited for an entity are delivered after those that arrived during the hand-off",
	}, {
		name: "message-in-a-circle", file: "sharding/table.go",
		checks: []check{shardingTests, shardingSim},
		old:    `Hops: h.hops + 1,`,
		new:    `Hops: max(h.hops, 1),`,
		breaks: "two regions with wrong homes send a message back and forth forever",
	}, {
		name: "room-for-a-shard-is-not-returned", file: "sharding/table.go",
		checks: []check{shardingTests, shardingSim},
		old:    "\ts.held = nil\n\tt.waiting.Add(-int64(len(waiting)))\n\tfor",
		new:    "\ts.held = nil\n\tfor",
		breaks: "messages that waited for a shard are never subtracted from the waiting ones",
	}, {
		name: "room-for-an-entity-is-not-returned", file: "sharding/shard.go",
		checks: []check{shardingTests, shardingSim},
		old:    "\tsh.engine.table.waiting.Add(-int64(len(r.held)))\n",
		new:    "",
		breaks: "messages that waited for an entity are never subtracted from the waiting ones",
	}, {
		name: "message-to-an-entity-that-passivates", file: "sharding/shard.go",
		checks: []check{shardingTests, shardingSim},
		old:    `if r != nil && r.state == active {`,
		new:    `if r != nil && (r.state == active || r.state == passivating) {`,
		breaks: "a message that arrives while an entity passivates is lost",
	}, {
		name: "busy-entity-is-forgotten", file: "sharding/move.go",
		checks: []check{shardingTests, shardingSim},
		old:    "\t\tctx.Watch(r.pid)\n\t\tsh.running++\n",
		new:    "",
		breaks: "an entity that was busy when its shard should have moved never starts again",
	}, {
		name: "moves-too-many", file: "sharding/internal/core/strategy.go",
		old:    `limit = min(below, s.limit(total))`,
		new:    `limit = max(below, s.limit(total))`,
		breaks: "shards move although no region has too few",
	}, {
		name: "leaves-with-a-busy-entity", file: "sharding/sharding.go",
		checks: []check{shardingTests, shardingSim},
		old:    "\t\te.sys.HoldStop(&gone, why)\n",
		new:    "",
		breaks: "a node leaves while one of its entities is busy, and the entity starts elsewhere beside it",
	}, {
		name: "number-of-shards-of-the-dead", file: "sharding/internal/core/peer.go",
		old:    `return c.active && c.owned == 0 &&`,
		new:    `return false && c.owned == 0 &&`,
		breaks: "the coordinator refuses all regions because one that is gone had another number of shards",
	}, {
		name: "numbers-of-the-former-coordinator", file: "sharding/internal/core/region.go",
		old:    `r.term, r.termSeq, r.registered = h.Term, 0, false`,
		new:    `r.term, r.registered = h.Term, false`,
		breaks: "a region ignores a new coordinator until that has sent as many messages as the former one",
	}, {
		name: "leases-read-before-the-death", file: "sharding/internal/core/lease.go",
		old:    ` && c.leasesAt.After(p.deadAt) && `,
		new:    ` && `,
		breaks: "a shard is granted again while a node that was declared dead still has the lease that it got after the last reading",
	}, {
		name: "lost-lease-changes-nothing", file: "sharding/internal/core/peer.go",
		old:    ` || p.session != m.Session`,
		new:    ``,
		breaks: "shards are granted to a node that has lost its lease and ignores them, and their messages wait",
	}, {
		name: "proxies-send-on-during-a-hand-off", file: "sharding/internal/core/handoff.go",
		old:    "\t\tif p.registered {\n\t\t\th.holding[p] = true\n",
		new:    "\t\tif p.registered && !p.proxy {\n\t\t\th.holding[p] = true\n",
		breaks: "messages that a proxy sends to the new owner of a shard overtake those that it has sent to the old one",
	}, {
		name: "moves-only-once-after-it-was-stuck", file: "sharding/move.go",
		checks: []check{shardingTests, shardingSim},
		old:    "\tsh.moving = 0\n",
		new:    "",
		breaks: "a shard that once stayed because of a busy entity never ends its next hand-off, and its messages wait",
	}, {
		name: "older-change-wins-after-a-failed-write", file: "sharding/remember.go",
		checks: []check{shardingTests, shardingSim},
		old:    "\t\t\tmaps.Copy(batch, m.pending) // newer changes win\n\t\t\tm.pending = batch\n",
		new:    "\t\t\tmaps.Copy(m.pending, batch)\n",
		breaks: "a remembered entity that gets a message while the store fails to forget it never starts again",
	}, {
		name: "refused-for-an-outdated-cause", file: "sharding/shard.go",
		checks: []check{shardingTests, shardingSim},
		old:    "\t\tif r.x != nil {\n\t\t\tr.x.why = nil\n\t\t}\n",
		new:    "",
		breaks: "asks to an entity that has failed don't wait for its backoff, but get the cause of an earlier failed start",
	}, {
		name: "next-coordinator-counts-from-the-start", file: "sharding/coordinator.go",
		checks: []check{shardingTests, shardingSim},
		old:    `Strategy: c.placement(), Count: c.count.Load(),`,
		new:    `Strategy: c.placement(),`,
		breaks: "a coordinator that starts again on its node grants shards under epochs that are older than their last ones",
	}},
}

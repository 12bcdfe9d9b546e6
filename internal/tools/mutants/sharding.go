package main

var sharding = area{
	name:   "sharding",
	checks: []check{shardingCore, shardingTests, shardingSim},
	mutants: []mutant{{
		name: "entities-run-without-a-lease", file: "sharding/internal/host/entity.go",
		old:    `if !h.leased() {`,
		new:    `if false {`,
		breaks: "a process that wakes after a long pause handles messages of entities that have started elsewhere",
	}, {
		name: "goes-on-beside-a-newer-term", file: "sharding/internal/core/coordinator.go",
		old:    "\t\tc.retired = true\n\t\tc.warn",
		new:    "\t\tc.warn",
		breaks: "a replaced coordinator keeps granting shards",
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
		name: "does-not-wait-for-the-dead", file: "sharding/internal/core/coordinator.go",
		old:    `if c.peers[g.Node] == nil && !c.retiredNodes[g.Node] && !c.isLeased(g.Node) {`,
		new:    `if c.peers[g.Node] != nil && !c.retiredNodes[g.Node] && !c.isLeased(g.Node) {`,
		breaks: "a new coordinator grants shards at once that a host which has just died may still run",
	}, {
		name: "two-grants-of-one-epoch", file: "sharding/internal/core/shard.go",
		old:    "\tc.Count++\n\tp, former :=",
		new:    "\tc.Count = max(c.Count, 1)\n\tp, former :=",
		breaks: "two grants have the same epoch",
	}, {
		name: "older-claim-wins", file: "sharding/internal/core/peer.go",
		old:    `	case s.epoch.Older(e):`,
		new:    `	case s.epoch.Older(e) || s.owner != p:`,
		breaks: "when two hosts report the same shard, the later report wins instead of the newer grant",
	}, {
		name: "order-of-an-older-term", file: "sharding/internal/core/region.go",
		old:    `case r.ended || c < 0:`,
		new:    `case r.ended:`,
		breaks: "a region obeys a replaced coordinator",
	}, {
		name: "late-grant-is-hosted", file: "sharding/internal/core/hosting.go",
		old:    `if r.leaving || r.draining || r.proxy() || !r.revoked[g.Shard].Older(g.Epoch) {`,
		new:    `if r.leaving || r.proxy() {`,
		breaks: "a grant that was given up arrives late and starts a second instance",
	}, {
		name: "says-last-before-it-holds", file: "sharding/internal/core/hosting.go",
		old:    "\t\t\tr.hold(s, held)\n\t\t}\n\t}\n\tif m.Owner",
		new:    "\t\t\tdefer r.hold(s, held)\n\t\t}\n\t}\n\tif m.Owner",
		breaks: "messages arrive after the region has said that it will send no more",
	}, {
		name: "delivers-to-a-shard-that-stops", file: "sharding/internal/host/route_send.go",
		checks: []check{hostTests, shardingTests, shardingSim},
		old:    `return r.local != nil && !r.local.handOff.IsClosed() && (r.state`,
		new:    `return r.local != nil && (r.state`,
		breaks: "messages reach a shard during its hand-off and start entities in it",
	}, {
		name: "leaves-with-a-busy-entity", file: "internal/clustered/owner/leave.go",
		checks: []check{shardingTests, shardingSim},
		old:    "\tsys.HoldStop(over, why)\n",
		new:    "",
		breaks: "a node leaves while one of its entities is busy, and a second instance starts elsewhere",
	}, {
		name: "leases-read-before-the-death", file: "sharding/internal/core/lease.go",
		old:    `expired := c.leasesAt.After(p.deadAt) && `,
		new:    `expired := `,
		breaks: "a shard is granted again while its downed host holds a lease acquired since the leases were last read",
	}, {
		name: "grant-omits-linger-groups", file: "sharding/internal/core/shard.go",
		old:    "LingerGroups: slices.Clone(s.lingerGroups)",
		new:    "LingerGroups: nil",
		breaks: "the next host starts an entity that still lingers on the former host",
	}, {
		name: "stop-omits-its-linger-group", file: "sharding/internal/core/hosting.go",
		old:    "Lingers: r.hasLingerGroup(g)}",
		new:    "Lingers: false}",
		breaks: "the coordinator treats a shard with lingering entities as fully stopped",
	}, {
		name: "registration-omits-linger-groups", file: "sharding/internal/core/region.go",
		old:    "LingerGroups: r.LingerGroups(), ",
		new:    "",
		breaks: "a coordinator treats a linger group as finished, or never learns of it",
	}, {
		name: "linger-group-of-the-dead-needs-no-margin", file: "sharding/internal/core/coordinator.go",
		old:    "\t\t\tp.registered, p.deadAt = false, now\n",
		new:    "\t\t\tp.registered, p.deadAt = false, now\n\t\t\tc.setLingerGroups(p, nil)\n",
		breaks: "an entity starts while a node that was declared dead may still run it",
	}, {
		name: "held-entity-starts", file: "sharding/internal/host/set_life.go",
		checks: []check{shardingTests, lingerSim},
		old:    "r.isHalted(), s.isHeld(r.id)",
		new:    "r.isHalted(), false",
		breaks: "the next host starts an entity that the former host has reported as lingering",
	}, {
		name: "takes-before-its-messages-arrive", file: "sharding/internal/host/shard_takeover.go",
		checks: []check{shardingTests, lingerSim},
		old:    "sh.afterForwarding(h, forwarded{h})",
		new:    "sh.pid.Tell(forwarded{h})\n\t\t\th.queue.Hold()",
		breaks: "forwarded messages are lost or reordered when their entity moves to the new host",
	}, {
		name: "returned-messages-come-last", file: "sharding/internal/host/set_takeover.go",
		checks: []check{shardingTests, lingerSim},
		old:    "append(byID[id], r.buffered...)",
		new:    "append(r.buffered, byID[id]...)",
		breaks: "newer messages overtake the backlog of an entity",
	}, {
		name: "steps-count-as-rest", file: "sharding/internal/move/entity.go",
		checks: []check{moveTests, shardingTests},
		old:    "(!in.HasBacklog || e.tickRounds > maxTickRounds):",
		new:    "true:",
		breaks: "a voluntary move interrupts a job that tells itself its next step",
	}, {
		name: "backlog-follows-during-work", file: "sharding/internal/move/entity.go",
		checks: []check{moveTests, shardingTests},
		old:    "e.state == Checking && !busy && ",
		new:    "e.state == Checking && ",
		breaks: "a voluntary move cancels the work of an entity with a backlog",
	}, {
		name: "leave-begins-new-work", file: "sharding/internal/move/entity.go",
		checks: []check{moveTests, shardingTests},
		old:    "return ServeReads",
		new:    "return ServeAll",
		breaks: "a leaving host begins work that it has to cancel",
	}, {
		name: "read-overtakes-its-sender", file: "sharding/internal/host/mover.go",
		checks: []check{shardingTests},
		old:    "return !r.holdsFrom(m.sender.Node)",
		new:    "return true",
		breaks: "while a host is leaving, a read misses an earlier write from the same sender",
	}, {
		name: "dependents-lose-their-mark", file: "sharding/internal/host/mover.go",
		checks: []check{shardingTests},
		old:    "case sender.Dependent || m.callsBack:",
		new:    "case m.callsBack:",
		breaks: "entities that wait for each other time out when their host leaves",
	}, {
		name: "starts-during-a-hand-off", file: "sharding/internal/life/step.go",
		checks: []check{lifeTests},
		old:    "s.phase == Waiting && !f.ShardStopping &&",
		new:    "s.phase == Waiting &&",
		breaks: "an entity starts after the others were asked to stop, and delays the hand-off until its timeout",
	}, {
		name: "shard-stops-before-the-store", file: "sharding/internal/handoff/step.go",
		checks: []check{handOffTests},
		old:    "case f.Flushed:",
		new:    "case true:",
		breaks: "an entity that has passivated itself during a hand-off starts again on the next host",
	}, {
		name: "busy-shard-splits", file: "sharding/internal/handoff/deadline.go",
		checks: []check{handOffTests},
		old:    "s.busy = haveDeadline\n\t\treturn LimitEntities | SetMovesTimer",
		new:    "return LimitEntities | SetMovesTimer",
		breaks: "a shard becomes a linger group while its region cancels the hand-off",
	}, {
		name: "stopped-entity-keeps-its-permit", file: "sharding/internal/host/set_life.go",
		checks: []check{entitySim},
		old:    "s.capacity.release(&s.home)",
		new:    "if !effects.Has(life.CountFailure) {\n\t\t\t\ts.capacity.release(&s.home)\n\t\t\t}",
		breaks: "each failure of an entity lowers EntitiesMax, until no entity can start",
	}},
}

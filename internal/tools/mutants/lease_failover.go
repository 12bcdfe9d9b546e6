package main

var pausedHostSim = scenarios(30, "TestAPausedHostLosesOnlyItsLeasedShards")

var leaseFailover = area{
	name:   "lapse",
	checks: []check{shardingCore},
	mutants: []mutant{{
		name: "lapses-by-an-early-reading", file: "sharding/internal/core/lapse.go",
		old:    ` && c.leasesAt.After(p.sessionAt) && `,
		new:    ` && `,
		breaks: "a list of leases that predates a host's lease revokes its shards, so they run on two hosts",
	}, {
		name: "new-session-keeps-its-time", file: "sharding/internal/core/lapse.go",
		old:    `if !p.registered || p.session != m.Session {`,
		new:    `if !p.registered {`,
		breaks: "a list of leases that was read between two of a host's lease sessions invalidates the second",
	}, {
		name: "lapses-without-the-setting", file: "sharding/internal/core/lapse.go",
		old:    `c.Failover && p.failover && p.registered`,
		new:    `c.Failover && p.registered`,
		breaks: "a host that needs no lease loses its shards while it runs them",
	}, {
		name: "lapses-with-its-lease", file: "sharding/internal/core/lapse.go",
		old:    ` && !c.owners[p.node]`,
		new:    ``,
		breaks: "a host loses its shards while it holds its lease",
	}, {
		name: "lapsed-session-returns", file: "sharding/internal/core/lapse.go",
		old:    `m.Session <= p.lapsed`,
		new:    `m.Session < p.lapsed`,
		breaks: "a host that wakes from a pause is the home of shards that it can't run",
	}, {
		name: "every-host-counts-as-leased", file: "sharding/internal/core/lapse.go",
		old:    `return c.holders[n] || p != nil && p.leased`,
		new:    `return c.holders[n] || p == nil || p.leased`,
		breaks: "a new coordinator doesn't wait for the margin of a dead host without a lease",
	}, {
		name: "registered-host-counts-as-leased", file: "sharding/internal/core/lapse.go",
		old:    `p.leased = p.leased || m.Failover || m.Session != 0`,
		new:    `p.leased = true`,
		breaks: "a host without a lease is granted no shards, and its removal margin is skipped",
	}, {
		name: "failover-ignores-former-hosts", file: "sharding/internal/core/coordinator.go",
		old:    `case c.Leased && !c.Failover:`,
		new:    `case c.Leased:`,
		breaks: "a coordinator on a new node doesn't wait for a host without a lease that has died before the node joined",
	}, {
		name: "stopping-shard-is-refused", file: "sharding/internal/core/lapse.go",
		old:    ` && r.hosted[m.Grant.Shard] == nil:`,
		new:    `:`,
		breaks: "a region reports a shard as stopped while its entities are still stopping",
	}, {
		name: "shard-forwards-after-lease-loss", file: "sharding/region_lease.go",
		checks: []check{pausedHostSim},
		old:    `r.host.RecordLeaseLoss(h.Shard)`,
		new:    `_ = h`,
		breaks: "a host that wakes from a pause forwards messages that later ones have overtaken",
	}, {
		name: "failover-shares-the-tally", file: "sharding/tally.go",
		checks: []check{pausedHostSim},
		old:    `tally: &all.failover`,
		new:    `tally: &all.entities`,
		breaks: "a pause of one host moves entities without a journal, which lose their memory",
	}},
}

package main

var bridging = area{
	name:   "bridging",
	checks: []check{bridgingTests},
	mutants: []mutant{{
		name: "withdrawn-asks-are-sent", file: "internal/messaging/asks/ticket.go",
		old:    "|| t.phase.Load() == passed",
		new:    "|| t.phase.Load() != waiting",
		breaks: "an ask that was reported as not done takes effect",
	}, {
		name: "repeated-asks-are-not-done", file: "internal/clustered/failover/keeper.go",
		old:    "if !r.refused {",
		new:    "if false {",
		breaks: "a command that its first host has stored is reported as not done",
	}, {
		name: "repeats-what-left-no-trace", file: "internal/clustered/failover/keeper.go",
		old:    "r.peer.peers.Deduplicates(r.peer) == Yes",
		new:    "r.peer != nil",
		breaks: "a command takes effect twice, because its first host didn't store its id",
	}, {
		name: "repeats-to-any-successor", file: "sharding/internal/host/route_failover.go",
		old:    "if r.limits.repeats {",
		new:    "if false {",
		breaks: "a command takes effect twice on a host that doesn't deduplicate",
	}, {
		name: "forgives-every-failure", file: "internal/clustered/failover/keeper.go",
		old:    "r.peer.doubts(r.sentAt) && mayComeFromFailover(failure)",
		new:    "mayComeFromFailover(failure)",
		breaks: "errors from a healthy host are suppressed, so the asks time out instead",
	}, {
		name: "a-pause-repeats-requests", file: "internal/clustered/failover/keeper.go",
		old:    "if !replaced && k.failed == 0 {\n\t\treturn nil\n\t}",
		new:    "replaced = true",
		breaks: "a host that was only slow gets its requests twice",
	}, {
		name: "leaves-what-it-holds", file: "sharding/region.go",
		old:    "if r.leaves.Waiting() && r.host.IsHolding() {",
		new:    "if false {",
		breaks: "a leaving node sends its held messages to a dead host",
	}, {
		name: "holds-the-senders-slice", file: "internal/clustered/failover/copy.go",
		old:    "return carried.On(decoded), true",
		new:    "return carried.On([]any{plain, decoded}[0]), true",
		breaks: "a sender that reuses a slice changes its held messages",
	}, {
		name: "pauses-before-held-messages", file: "singleton/proxy.go",
		old:    "p.bridge.settles = true",
		new:    "p.bridge.settles = false",
		breaks: "the last instance of a singleton stops before it receives the messages that a proxy held back",
	}, {
		name: "keys-leave-a-suspect", file: "internal/workers/workpool/hosts.go",
		old:    "case h.suspected && !byKey:",
		new:    "case h.suspected:",
		breaks: "routers disagree about the worker of a key",
	}},
}

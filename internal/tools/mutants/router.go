package main

var router = area{
	name:   "router",
	checks: []check{routerTests, clusterTests},
	mutants: []mutant{{
		name: "address-is-no-part-of-the-name", file: "router/hash.go",
		old:    `names[i] = l.Addr + l.Path`,
		new:    `names[i] = l.Path`,
		breaks: "routees with the same path on two nodes have the same points on the ring",
	}, {
		name: "ring-by-index", file: "router/hash.go",
		old:    `cmp.Compare(names[a.node], names[b.node]), cmp.Compare(a.node, b.node))`,
		new:    `cmp.Compare(a.node, b.node))`,
		breaks: "routers that list the routees in different orders assign equal points differently",
		equivalent: "it needs two virtual points with the same 64-bit hash; the order is there so that even " +
			"then all routers agree, and no two names are known that show it",
	}, {
		name: "point-after-the-key", file: "router/hash.go",
		old:    `r[middle].at < key {`,
		new:    `r[middle].at <= key {`,
		breaks: "a key that lies on a point belongs to the next point",
	}, {
		name: "grows-blindly", file: "router/resizer.go",
		old:    `if busy >= known && known > 0 {`,
		new:    `if busy >= known {`,
		breaks: "a pool whose loads are all unknown grows",
	}, {
		name: "below-the-lower-bound", file: "router/resizer.go",
		old:    `return min(max(size+r.delta(r.pressure(loads), known, size), lower), upper) - size`,
		new:    `return min(size+r.delta(r.pressure(loads), known, size), max(lower, upper)) - size`,
		breaks: "an idle pool shrinks below its lower bound",
	}, {
		name: "opened-by-the-former-head", file: "router/head.go",
		old: `		if m.by == h {
			h.open = true
			h.front.open(h.table)
		}
`,
		new: `		h.open = true
		h.front.open(h.table)
`,
		breaks: "a restarted router lets messages overtake those that wait in its mailbox",
	}, {
		name: "list-for-the-former-head", file: "router/head.go",
		old: `		if m.by == h {
			h.list(ctx, m.refs)
		}
`,
		new: `		h.list(ctx, m.refs)
`,
		breaks: "a restarted group starts with the routees of its previous incarnation",
	}, {
		name: "retired-before-the-last-message", file: "router/head.go",
		old:    `ctx.After(grace, retireDue{m.ref})`,
		new:    `ctx.Tell(m.ref, actor.PoisonPill{})`,
		breaks: "a removed routee loses messages that are still being sent to it",
	}, {
		name: "busy-routee-counts-as-free", file: "router/logic.go",
		old:    "\t\tif l.Busy {\n\t\t\tscore++\n\t\t}\n",
		new:    "",
		breaks: "a message goes to a busy routee while another is free",
	}, {
		name: "list-removes-what-was-added", file: "router/head.go",
		old:    `m.listed && !wanted[m.ref] {`,
		new:    `!wanted[m.ref] {`,
		breaks: "a routee that was added to a group by hand is gone as soon as the source publishes another list",
	}},
}

package main

var receptionist = area{
	name:   "receptionist",
	checks: []check{receptionistTests},
	mutants: []mutant{{
		name: "lists-who-cannot-be-reached", file: "receptionist/directory.go",
		old:    `uid != p.self.UID && p.reachable[uid] {`,
		new:    `uid != p.self.UID {`,
		breaks: "messages go to actors on nodes that are cut off",
	}, {
		name: "forgets-who-is-only-cut-off", file: "receptionist/directory.go",
		old:    `if !p.members[ref.Location().UID] {`,
		new:    `if !p.reachable[ref.Location().UID] {`,
		breaks: "after a partition that heals, the services of the other side are gone for good",
	}, {
		name: "removes-whom-it-does-not-know-yet", file: "receptionist/receptionist.go",
		old:    `func(ref actor.PID) bool { return before[ref.Location().UID] }`,
		new:    `func(ref actor.PID) bool { return len(before) > 0 }`,
		breaks: "a service on a node that has just joined is removed by the leader, which hasn't heard of that node yet",
	}, {
		name: "removes-strangers-at-first-sight", file: "receptionist/receptionist.go",
		old:    `return known[uid]`,
		new:    `return len(known) >= 0`,
		breaks: "a service on a node that joined while the leader looked after leftovers is removed",
	}, {
		name: "does-not-restore-registrations", file: "receptionist/receptionist.go",
		old:    `r.restore(ctx, key, shared)`,
		new:    `_ = r.restore`,
		breaks: "a service on a node that took long to become a member is gone for good",
	}, {
		name: "one-subscriber-leaves-for-all", file: "receptionist/receptionist.go",
		old:    `case len(r.here[key]) == 0:`,
		new:    `case len(r.here[key]) <= 1:`,
		breaks: "when one of two subscribers on a node stops, the other misses what other nodes publish at that moment",
	}, {
		name: "stopped-actor-keeps-a-key", file: "receptionist/receptionist.go",
		old:    `range slices.Clone(r.uses[who])`,
		new:    `range r.uses[who]`,
		breaks: "an actor that was registered under several keys stays under some of them when it stops",
	}, {
		name: "mixes-the-zones", file: "receptionist/receptionist.go",
		old:    `found.Refs = r.inZone(key, zones[0]); len(found.Refs) == 0 {`,
		new:    `found.Refs = r.inZone(key, zones[0]); len(found.Refs) >= 0 {`,
		breaks: "messages go to a service in another zone although this zone has one",
	}, {
		name: "unsubscribes-and-forgets-the-service", file: "receptionist/receptionist.go",
		old:    "\tif at := slices.Index(keys, key); at >= 0 {\n\t\tkeys = slices.Delete(keys, at, at+1)\n\t}\n",
		new:    "\tkeys = slices.DeleteFunc(keys, func(k string) bool { return k == key })\n",
		breaks: "an actor that is registered under a key, and has ended its subscription to the same key, stays registered when it stops",
	}},
}

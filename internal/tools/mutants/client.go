package main

var client = area{
	name:   "client",
	checks: []check{clientTests},
	mutants: []mutant{{
		name: "answers-anybody", file: "client/gateway/refs.go",
		old:    `if wire.IsAskPath(at.Path) {`,
		new:    `if wire.IsAskPath(at.Path) || true {`,
		breaks: "a client that got an answer from an actor can send it anything, although no list names it",
	}, {
		name: "dials-for-strangers", file: "client/gateway/refs.go",
		old:    `if !ok || !g.isNode(at.Addr) {`,
		new:    `if !ok {`,
		breaks: "a client makes a node connect to an address of its choice",
	}, {
		name: "one-name-means-all", file: "client/gateway/refs.go",
		old:    `return ok || pattern == at`,
		new:    `return ok || pattern != ""`,
		breaks: "a client that may reach one actor reaches all of them",
	}, {
		name: "forgets-watches", file: "client/watch.go",
		old:    `case all || w.line != nil && w.target.Kind != core.Ref:`,
		new:    `case all || w.line != nil:`,
		breaks: "an actor counts as ended when the client turns to another gateway",
	}, {
		name: "buffer-stays-full", file: "client/queue.go",
		old:    `s.all, s.size = nil, 0`,
		new:    `s.all = nil`,
		breaks: "messages that were sent still count as waiting, so the next time without a connection others are dropped although there is room",
	}},
}

var cache = area{
	name:   "cache",
	checks: []check{cacheTests},
	mutants: []mutant{{
		name: "never-looks-again", file: "ddata/cache/cache.go",
		old:    `if now.Before(known.until) {`,
		new:    `if !known.until.IsZero() {`,
		breaks: "a node that misses the news of a change returns the old value until it expires",
	}, {
		name: "hears-of-itself-later", file: "ddata/cache/cache.go",
		old: `	_, err = k.Update(context.Background(), ddata.Local, change)
	c.forget(key)`,
		new:    `	_, err = k.Update(context.Background(), ddata.Local, change)`,
		breaks: "a value that was just set isn't there yet",
	}},
}

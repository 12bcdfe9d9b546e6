package main

var delivery = area{
	name:   "delivery",
	checks: []check{deliveryCore, deliveryTests},
	mutants: []mutant{{
		name: "message-before-it-is-stored", file: "delivery/internal/core/producer.go",
		old:    `for done < len(f.queue) && f.queue[done].ID <= p.stored {`,
		new:    `for done < len(f.queue) {`,
		breaks: "a consumer gets a message that its producer forgets in a crash, and another one under the same number later",
	}, {
		name: "change-is-stored-twice", file: "delivery/internal/core/backlog.go",
		old:    `return i.ID <= b.Last })`,
		new:    `return i.ID < b.Last })`,
		breaks: "a write that is repeated brings a confirmed message back",
	}, {
		name: "failing-entity-is-invited-at-once", file: "delivery/internal/core/producer.go",
		old:    `		if f.tries == 0 {`,
		new:    `		if f.tries >= 0 {`,
		breaks: "an entity that can't decode its message is started as fast as it fails",
	}, {
		name: "entity-at-work-seems-idle", file: "delivery/internal/core/flow.go",
		old:    `if f.used || f.open > 0 {`,
		new:    `if f.used {`,
		breaks: "the producer forgets an entity that takes long for a message",
	}, {
		name: "slow-entity-holds-up-the-others", file: "delivery/controller.go",
		old:    `		if full[w.item.Entity] {`,
		new:    `		if len(full) > 0 {`,
		breaks: "senders to one entity wait for the room of another",
	}, {
		name: "sender-goes-on-before-the-write", file: "delivery/controller.go",
		old: `	if c.queue != nil {
		c.queue.fresh = append(c.queue.fresh, w) // it goes on when the message is stored
	} else {
		w.end(nil)
	}
`,
		new: `	if c.queue != nil {
		c.queue.fresh = append(c.queue.fresh, w)
	}
	w.end(nil)
`,
		breaks: "Send reports a message as stored that isn't",
	}, {
		name: "late-end-of-a-former-stream", file: "delivery/internal/core/consumer.go",
		old:    `if m.Stream == c.stream && c.stream != (Stream{}) {`,
		new:    `if c.stream != (Stream{}) {`,
		breaks: "the news that a former stream has ended ends the present one",
	}, {
		name: "answer-to-a-former-attempt", file: "delivery/internal/core/consumer.go",
		old:    `if c.stream == (Stream{}) && m.Stream.Attempt == c.attempt {`,
		new:    `if c.stream == (Stream{}) {`,
		breaks: "a consumer takes a stream that its producer has already given up",
	}, {
		name: "late-join-ends-the-stream", file: "delivery/internal/core/producer.go",
		old:    "\tif s != nil && m.Attempt < s.id.Attempt {\n\t\treturn // it was late\n\t}\n",
		new:    "",
		breaks: "a request to join that was delayed replaces the present stream by an older one",
	}, {
		name: "confirmation-of-a-former-message", file: "delivery/internal/core/consumer.go",
		old:    `if !c.busy || c.delivered.Stream != s || c.delivered.Seq != seq {`,
		new:    `if !c.busy || c.delivered.Seq != seq {`,
		breaks: "a late confirmation of a message of a former stream confirms another one, which is lost if its consumer dies",
	}, {
		name: "overtaken-report-takes-room-back", file: "delivery/internal/core/producer.go",
		old:    `s.upTo = max(s.upTo, min(m.UpTo, m.Confirmed+WindowMax))`,
		new:    `s.upTo = min(m.UpTo, m.Confirmed+WindowMax)`,
		breaks: "a report that was overtaken takes back room that the producer has already used",
	}, {
		name: "given-back-behind-the-later", file: "delivery/internal/core/producer.go",
		old:    "\tf.queue = append(f.queue, f.streams[at].items...)\n\tslices.SortFunc(f.queue, byID)\n",
		new:    "\tf.queue = append(f.queue, f.streams[at].items...)\n",
		breaks: "after a consumer has ended, the next one gets its messages after later ones",
	}, {
		name: "answer-to-a-former-write", file: "delivery/queue.go",
		old:    `if !ok || w.number != number {`,
		new:    `if !ok {`,
		breaks: "the second answer to a write that was repeated confirms the next write, which may not be stored",
	}, {
		name: "attempts-are-never-forgotten", file: "delivery/internal/core/producer.go",
		old:    `f.open, p.open, f.tries, open = f.open-n, p.open-n, 0, m.Confirmed`,
		new:    `f.open, p.open, open = f.open-n, p.open-n, m.Confirmed`,
		breaks: "an entity that works well and moves to another node gets no messages there for up to half a minute",
	}},
}

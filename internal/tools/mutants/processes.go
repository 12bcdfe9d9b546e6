package main

var saga = area{
	name:   "saga",
	checks: []check{sagaTests},
	mutants: []mutant{{
		name: "cause-stored-before-the-last-result", file: "saga/attempt.go",
		old:    `if e.attempt == nil || !e.atLastIrreversible() {`,
		new:    `if e.attempt == nil || e.exists() {`,
		breaks: "a saga is compensated although its irreversible last step has succeeded",
	}, {
		name: "stop-counts-as-an-attempt", file: "saga/attempt.go",
		old:    `&& e.failedByStop(r) {`,
		new:    `&& e.failedByStop(result{}) {`,
		breaks: "an orderly stop fails a saga",
	}, {
		name: "doubtful-step-is-not-compensated", file: "saga/attempt.go",
		old:    `InDoubt: e.doubt}`,
		new:    `InDoubt: false}`,
		breaks: "a step with an unknown outcome is not compensated",
	}, {
		name: "old-saga-expires", file: "saga/entity.go",
		old:    `e.keepFor == 0 || e.expires.IsZero()`,
		new:    `e.keepFor == 0 || !e.status().finished()`,
		breaks: "a read deletes a saga that ended without KeepFor",
	}},
}

var feed = area{
	name:   "feed",
	checks: []check{feedTests},
	mutants: []mutant{{
		name: "commit-passes-an-open-record", file: "feed/window.go",
		old:    `w.len() > 0 && w.at(w.base).done; t.records++`,
		new:    `w.len() > 0 && (w.at(w.base).done || w.stops && w.base == w.barrier); t.records++`,
		breaks: "a rejected record is committed without a dead letter",
	}, {
		name: "crashes-are-not-counted", file: "feed/partition.go",
		old:    `l.panics++`,
		new:    `l.panics = 0`,
		breaks: "a record that crashes its entity holds up its partition for ever",
	}, {
		name: "temporary-failure-is-a-refusal", file: "sharding/internal/host/route.go",
		old:    `clusterclass.Of(err).Blameless()`,
		new:    `clusterclass.Of(err) == ""`,
		breaks: "an outage of a service rejects valid records",
	}, {
		name: "relay-forgets-confirmations", file: "internal/local/relay/inlet.go",
		old:    `c.confirmed, c.begun = at, true`,
		new:    `c.confirmed, c.begun = at, false`,
		breaks: "an entity in memory gets a confirmed record again",
	}},
}

var stream = area{
	name:   "stream",
	checks: []check{streamTests},
	mutants: []mutant{{
		name: "producer-ignores-its-credit", file: "stream/outlet.go",
		old:    `case o.total.Reaches(o.limit):`,
		new:    `case o.limit == flow.Window{}:`,
		breaks: "a producer runs further ahead than the window",
	}, {
		name: "no-room-before-the-first-credit", file: "stream/emitter.go",
		old:    `max(capacity, capacity+windowElements)`,
		new:    `max(capacity, 1)`,
		breaks: "elements that fit into the first window overflow",
	}},
}

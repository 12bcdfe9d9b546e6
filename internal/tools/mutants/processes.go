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
		name: "doubtful-last-step-is-undone", file: "saga/attempt.go",
		old:    `if !e.lastActionMayStand(inDoubt) {`,
		new:    `if !e.lastActionMayStand(inDoubt && e.failures > 0) {`,
		breaks: "a saga is compensated although the interrupted attempt of its last step may have taken effect",
	}, {
		name: "stop-counts-as-an-attempt", file: "saga/attempt.go",
		old:    `&& e.failedByStop(r) {`,
		new:    `&& e.failedByStop(result{}) {`,
		breaks: "a graceful shutdown makes a saga fail",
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
	}, {
		name: "visits-share-a-key", file: "saga/path.go",
		old:    `if v.number < 2 {`,
		new:    `if v.number < 3 {`,
		breaks: "the second visit of a step has the idempotency key of the first",
	}, {
		name: "refused-visit-is-compensated", file: "saga/path.go",
		old:    `from != nil && !e.InDoubt:`,
		new:    `from != nil && e.Mirror:`,
		breaks: "a visit that certainly had no effect is compensated",
	}, {
		name: "signal-serves-two-visits", file: "saga/path.go",
		old:    `q.inbox = q.inbox.without(left.Name)`,
		new:    `q.inbox = q.inbox.without("")`,
		breaks: "one signal ends every wait of a loop",
	}, {
		name: "fixed-outcome-is-cancelled", file: "saga/progress.go",
		old:    `return p.cause == nil && !p.path.closing`,
		new:    `return p.cause == nil && !p.path.ended`,
		breaks: "a saga is compensated after its final action has reported the completion",
	}, {
		name: "repeated-request-is-a-signal", file: "saga/inbox.go",
		old:    `if r.token == token {`,
		new:    `if r.token == "" {`,
		breaks: "a loop consumes one signal twice",
	}, {
		name: "one-visit-too-many", file: "saga/choose.go",
		old:    `if entered.Visit > r.maxVisits {`,
		new:    `if entered.Visit > r.maxVisits+1 {`,
		breaks: "a loop exceeds its limit",
	}, {
		name: "no-final-action-after-compensation", file: "saga/choose.go",
		old:    `if q.closing || p.reversed {`,
		new:    "if p.reversed {\n\t\treturn event{Kind: pathEnded}, nil\n\t}\n\tif q.closing {",
		breaks: "a compensated saga ends without its final action",
	}, {
		name: "interruption-is-forgotten", file: "saga/attempt.go",
		old:    `if cause == nil || e.path == nil {`,
		new:    `if cause == nil || e.exists() {`,
		breaks: "a cancellation is lost when a step that might have been the last succeeds",
	}, {
		name: "stale-completion", file: "saga/entity.go",
		old:    `if c.at != e.at || !e.atLastIrreversible() {`,
		new:    `if !e.atLastIrreversible() {`,
		breaks: "after a write in doubt, the result of one visit is stored for the next visit too",
	}, {
		name: "deadline-ends-a-queued-repetition", file: "saga/attempt.go",
		old:    `a != nil && a.queued.Load();`,
		new:    `a != nil && !a.queued.Load();`,
		breaks: "a backlog after a crash compensates a saga whose irreversible last step has succeeded",
	}, {
		name: "cancelled-attempt-keeps-its-place", file: "saga/limiter.go",
		old:    `l.queue.Remove(place)`,
		new:    `l.queue.MoveToBack(place)`,
		breaks: "a permit goes to an attempt that has stopped waiting, and is lost",
	}, {
		name: "skip-ignores-the-visit", file: "saga/progress.go",
		old:    `return p.path.current.label()`,
		new:    `return p.path.current.Name`,
		breaks: "a repeated skip leaves out the compensation of another visit",
	}, {
		name: "waiting-ticket-is-not-released", file: "saga/ticket.go",
		old:    `if old != nil && outbox.Of(`,
		new:    `if old != nil && old.granted && outbox.Of(`,
		breaks: "a saga that was cancelled while it waited keeps its place in the limit's queue",
		checks: []check{limitsSim},
	}, {
		name: "repeated-attempt-is-no-start", file: "saga/ticket.go",
		old:    `case e.hasUnusedPermit || !t.limit.boundsStarts():`,
		new:    `case held.granted:`,
		breaks: "the attempts that are repeated after a crash exceed a limit's Starts",
		checks: []check{limitsSim},
	}, {
		name: "stored-branch-runs-again", file: "saga/fanout.go",
		old:    `b.inactive || indexOfResult(f.results, b.name) >= 0`,
		new:    `b.inactive || indexOfResult(f.results, b.name) > 0`,
		breaks: "the branch whose result was stored last runs again",
		checks: []check{limitsSim},
	}, {
		name: "stop-leaves-calls-open", file: "saga/entity.go",
		old:    "\te.stopAttempt(ctx)\n",
		new:    "",
		breaks: "a saga's next host uses its permit while the calls of its former host are open",
		checks: []check{sagaTests, limitsSim},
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
		name: "temporary-failure-is-a-refusal", file: "sharding/internal/host/inbox.go",
		old:    `clusterclass.Of(err).Blameless()`,
		new:    `clusterclass.Of(err) == ""`,
		breaks: "an outage of a service rejects valid records",
	}, {
		name: "relay-forgets-confirmations", file: "internal/durablemessages/relay/inlet.go",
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

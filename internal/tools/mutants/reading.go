package main

import "time"

const readingDir = "internal/readers/reading/"

// reading holds the mutants for projections that rebuild entity states. They break the rules for
// retrying, for discarding a cached state, and for skipping a state.
var reading = area{
	name:   "reading",
	checks: []check{{"./internal/readers/reading", time.Minute}},
	mutants: []mutant{{
		name: "outage-counts-against-the-event", file: readingDir + "projector.go",
		old:    "\t\tif err != nil {\n\t\t\treturn projection.Outage(err)",
		new:    "\t\tif err != nil {\n\t\t\treturn err",
		breaks: "an outage of the journal makes the projection skip a valid event",
	}, {
		name: "damage-is-an-outage", file: readingDir + "projector.go",
		old:    "ErrPermanent):\n\t\t\treturn err",
		new:    "ErrPermanent):\n\t\t\treturn projection.Outage(err)",
		breaks: "SkipAfter and StopAfter never apply to a state that can't be rebuilt",
	}, {
		name: "panic-is-an-outage", file: readingDir + "projector.go",
		old:    "len(batch) > 1 || errors.Is(err, errclass.ErrPermanent)",
		new:    "len(batch) > 1",
		breaks: "SkipAfter and StopAfter never apply to an event at which Evolve panics",
	}, {
		name: "late-outage-counts-against-the-event", file: readingDir + "projector.go",
		old:    "return asOutage(batch, err)",
		new:    "return err",
		breaks: "a failed read after the preparation makes the projection skip a valid event",
	}, {
		name: "slow-read-uses-the-handlers-time", file: readingDir + "projector.go",
		old:    "len(batch) == 1 && took > slowRead",
		new:    "false && took > slowRead",
		breaks: "a slow read makes the handler time out, and the event is skipped",
	}, {
		name: "forgets-an-interrupted-replay", file: readingDir + "projector.go",
		old:    "case entity != nil:",
		new:    "case err == nil:",
		breaks: "a replay that outlasts the timeout never finishes",
	}, {
		name: "retry-keeps-a-later-state", file: readingDir + "projector.go",
		old:    "if inMemory && (entity.state.Seq < e.Seq ||",
		new:    "if inMemory && (entity.state.Seq != e.Seq ||",
		breaks: "a repeated event gets the state after a later event",
	}, {
		name: "retries-replay-the-history", file: readingDir + "projector.go",
		old:    "if isRepeated && err == nil {",
		new:    "if isRepeated && false {",
		breaks: "each retry replays the whole history",
	}, {
		name: "trusts-the-sequence-number", file: readingDir + "advance.go",
		old:    "err := entity.readBefore(ctx, e)",
		new:    "if entity.state.Seq+1 == e.Seq {\n\t\treturn nil\n\t}\n\terr := entity.readBefore(ctx, e)",
		breaks: "a cached state still includes an event that the journal has lost",
	}, {
		name: "trusts-a-checkpoint", file: readingDir + "checkpoints.go",
		old:    "stored || err != nil {",
		new:    "stored || err == nil {",
		breaks: "a checkpoint still includes an event that the journal has lost",
	}, {
		name: "leaves-out-events-without-a-skip", file: readingDir + "gap.go",
		old:    "ok && skipped < e.Seq",
		new:    "!ok || skipped < e.Seq",
		breaks: "a faulty release silently loses events",
	}, {
		name: "gap-ends-with-a-record", file: readingDir + "gap.go",
		old:    "gapFrom(e, last)",
		new:    "gapFrom(e, seq)",
		breaks: "the state in a snapshot is never delivered",
	}},
}

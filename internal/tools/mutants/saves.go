package main

import "time"

var saves = area{
	name:   "saves",
	checks: []check{{"./internal/testing/saves", 5 * time.Minute}, {"./sharding/internal/saving", 2 * time.Minute}},
	mutants: []mutant{{
		name: "load-failure-starts-cold", file: "sharding/internal/saving/step.go",
		old:    "\tif s.waitsForLoad() {\n\t\ts.use = refused",
		new:    "\tif s.waitsForLoad() {\n\t\ts.use = running",
		breaks: "an entity starts without its stored state",
	}, {
		name: "answer-does-not-wait-for-store", file: "sharding/internal/saving/state.go",
		old:    "return max(s.saved, min(s.copied, s.reliedOn))",
		new:    "return s.latest",
		breaks: "a crash loses answered changes",
	}, {
		name: "state-outlives-its-outputs", file: "sharding/internal/saving/step.go",
		old:    "if s.isStuck && !s.IsAhead() {",
		new:    "if s.isStuck && s.content == missing {",
		breaks: "changes are saved although their askers have given up",
	}, {
		name: "answered-state-is-dropped", file: "sharding/internal/saving/step.go",
		old:    "if s.isStuck && !s.IsAhead() {",
		new:    "if s.isStuck {",
		breaks: "an outage loses changes that were answered from a copy",
	}, {
		name: "conflict-is-won-without-proof", file: "sharding/internal/saver/call.go",
		old:    "e.proveOwnership(ctx); err != nil",
		new:    "ctx.Err(); err != nil",
		breaks: "a replaced host overwrites the states of its successor",
	}, {
		name: "write-behind-has-no-limit", file: "sharding/internal/saver/saver.go",
		old:    "v.saveErr == nil && v.ahead >= aheadMin",
		new:    "v.saveErr != nil && v.ahead >= aheadMin",
		breaks: "a slow store falls behind without limit",
	}, {
		name: "stop-does-not-wait-for-saves", file: "sharding/internal/handoff/deadline.go",
		old:    "(f.Receiving || f.Saving)",
		new:    "f.Receiving",
		breaks: "a graceful stop of all hosts loses answered changes",
	}, {
		name: "empty-state-is-written", file: "sharding/internal/saver/keeper.go",
		old:    "state == nil && warm.IsEmpty(variable)",
		new:    "false",
		breaks: "a read of a mistyped id creates a row",
	}, {
		name: "delete-keeps-the-state", file: "sharding/internal/saver/keeper.go",
		old:    "k.isBlank, k.erases = true,",
		new:    "k.isBlank, k.erases = false,",
		breaks: "a deleted state stays in the store",
	}, {
		name: "version-does-not-travel", file: "internal/warm/version.go",
		old:    "\tv.State, v.IsSaved = state, false\n\treturn v.Encode()\n",
		new:    "\treturn state\n",
		breaks: "changes on a host without Save lose against the stored state",
	}},
}

package main

import "time"

var (
	lastHookTests = check{"./actor -run PostStop", time.Minute}
	resumeSim     = check{"./internal/testing/backups -run Resume|Hooks|PostStop", 2 * time.Minute}
	passivateSim  = check{"./internal/testing/backups -run Passivat|Closing|Forgotten", 2 * time.Minute}
	resumeCrashes = check{"./internal/testing/crashes -run DelayedAndNamed/entity_with_backups", 2 * time.Minute}
)

// hooks covers the ways in which an actor can save its state by itself: the work of PostStop, the start of an
// entity whose state has arrived, and the messages behind sharding.Passivate.
var hooks = area{
	name:   "hooks",
	checks: []check{resumeSim},
	mutants: []mutant{{
		name: "post-stop-does-not-await", file: "actor/cell.go",
		old:    "\t\t\tc.continues = lastHook\n",
		new:    "",
		breaks: "the last save of a stopping actor is cancelled",
		checks: []check{lastHookTests},
	}, {
		name: "post-stop-waits-for-cancelled-work", file: "actor/work_last.go",
		old:    "func() { done(none, errLastCallsOverdue) }",
		new:    "func() {}",
		breaks: "work that ignores its context keeps an actor from stopping",
		checks: []check{lastHookTests},
	}, {
		name: "arrived-state-is-not-resumed", file: "sharding/engine.go",
		old:    "s.Resumes = hasHooks && ",
		new:    "s.Resumes = false && hasHooks && ",
		breaks: "a state is dropped after a crash, and its entity's PostStop has never saved it",
	}, {
		name: "waiting-state-is-passivated", file: "sharding/internal/host/shard_resume.go",
		old:    "append(sh.toRestore, id)\n",
		new:    "append(sh.toRestore, id)\n\t\t\tsh.park(ctx, id)\n",
		breaks: "a state that waits long for its start is dropped without its hooks",
	}, {
		name: "slow-starts-keep-doubling", file: "sharding/internal/host/shard_restore.go",
		old:    "\t\tsh.pace = 1\n",
		new:    "\t\tsh.pace++\n",
		breaks: "idle entities crowd out the requested ones after a crash",
	}, {
		name: "resumed-entity-evicts", file: "sharding/internal/host/shard_resume.go",
		old:    "\t\tr.note(life.Passivate)\n",
		new:    "\t\tr.note(life.Used)\n\t\ts.touch(r.id, r)\n",
		breaks: "an idle entity takes the place of one that is in use",
	}, {
		name: "resumed-start-is-not-guarded", file: "sharding/internal/host/shard_trials.go",
		old:    "\t\tif sh.guard.Active() {\n",
		new:    "\t\tif sh.guard.Active() && !sh.settings.Resumes {\n",
		breaks: "one state crashes one host after another",
		checks: []check{resumeCrashes},
	}, {
		name: "change-behind-passivate-is-dropped", file: "sharding/internal/host/entity_backups.go",
		old:    "how, left = outlet.Kept, revivedState",
		new:    "left = revivedState",
		breaks: "an answered change is dropped with the state of a passivating entity",
		checks: []check{passivateSim},
	}, {
		name: "change-behind-passivate-is-not-copied", file: "sharding/internal/outlet/capture.go",
		old:    "o.HasPassivated() && !o.IsRevived()",
		new:    "o.HasPassivated()",
		breaks: "a crash loses a change that a passivating entity has answered",
		checks: []check{passivateSim},
	}, {
		name: "read-behind-passivate-revives", file: "sharding/internal/outlet/passivate.go",
		old:    "return err != nil || !bytes.Equal(",
		new:    "return err == nil || !bytes.Equal(",
		breaks: "a poll brings back a session that has ended",
		checks: []check{passivateSim},
	}},
}

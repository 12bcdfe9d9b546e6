package main

import "time"

var (
	backupModel = check{"./sharding/internal/backup", 2 * time.Minute}
	backupSim   = check{"./internal/testing/backups", 5 * time.Minute}
)

var backups = area{
	name:   "backups",
	checks: []check{backupSim, backupModel},
	mutants: []mutant{{
		name: "claim-does-not-fence", file: "sharding/internal/backup/slot.go",
		old:    "\tif m.Term.Epoch.Older(s.fence) {\n\t\treturn\n\t}\n\tif s.fence != m.Term.Epoch {",
		new:    "\tif s.fence.Older(m.Term.Epoch) {",
		breaks: "a replaced owner still gets confirmations, and answers",
	}, {
		name: "term-is-not-announced", file: "sharding/internal/backup/owner.go",
		old:    "if o.phase >= steady && o.safe < o.acked {",
		new:    "if o.phase >= copying && o.safe < o.acked {",
		breaks: "a new holder confirms answers while the other hosts still trust the old copy",
	}, {
		name: "copy-needs-no-witness", file: "sharding/internal/backup/claim.go",
		old:    " && o.isWitnessed(a)",
		new:    "",
		breaks: "the survivor of a partition continues from an outdated copy",
	}, {
		name: "outdated-copy-is-trusted", file: "sharding/internal/backup/claim.go",
		old:    " && a.CopyOf.compare(known) >= 0",
		new:    "",
		breaks: "a holder that has missed its replacement brings an old state back",
	}, {
		name: "answer-does-not-wait", file: "sharding/internal/outlet/outlet.go",
		old:    "\tif g.AnswerEarly {",
		new:    "\tif g.AnswerEarly || !o.pid.IsZero() {",
		breaks: "a crash loses answered changes",
	}, {
		name: "silent-holder-is-kept", file: "sharding/internal/backup/owner.go",
		old:    "\t\tp.silent = true\n",
		new:    "\t\tp.silent = false\n",
		breaks: "answers wait until a silent holder is downed",
	}, {
		name: "late-changes-are-ignored", file: "sharding/internal/backup/linger.go",
		old:    "\tn.record(o, fresh)\n",
		new:    "\tn.record(o, fresh[:0])\n",
		breaks: "a lingering entity's changes are answered, but not copied",
	}, {
		name: "leaving-host-does-not-wait", file: "sharding/backups.go",
		old:    "!isDowned && b.IsNeeded() {",
		new:    "isDowned && b.IsNeeded() {",
		breaks: "a host that stops after a crash takes the only copy with it",
	}, {
		name: "orphans-are-not-wanted", file: "sharding/internal/backup/node.go",
		old:    "if !n.leaving && n.isOrphan(s) {",
		new:    "if n.leaving && n.isOrphan(s) {",
		breaks: "a shard without requests gets no new copy after a crash",
	}, {
		name: "vanished-stranger-is-ignored", file: "sharding/internal/backup/peer.go",
		old:    "\tif vanished {",
		new:    "\tif vanished && n.left {",
		breaks: "an old copy returns after a host without the setting has run the shard",
	}, {
		name: "dropped-state-is-kept", file: "sharding/internal/outlet/capture.go",
		old:    "\tcase how == Kept || o.group.Saved:\n",
		new:    "\tcase how != Failed:\n",
		breaks: "a passivated entity's state comes back",
	}, {
		name: "patch-is-applied-twice", file: "sharding/internal/backup/patches.go",
		old:    "if s.seq > applied {",
		new:    "if s.seq > applied/2 {",
		breaks: "a lost confirmation makes the owner send all states",
	}, {
		name: "last-changes-are-not-passed-on", file: "sharding/internal/backup/claim.go",
		old:    "n.record(o, last)",
		new:    "n.record(o, last[:0])",
		breaks: "a holder that keeps its copy through a move lacks the former owner's last changes",
	}, {
		name: "any-older-copy-is-continued", file: "sharding/internal/backup/claim.go",
		old:    "best.Since <= a.Seq && ",
		new:    "",
		breaks: "a new owner adds the last changes to a copy that lacks earlier ones",
	}, {
		name: "domain-is-ignored", file: "sharding/internal/backup/holder.go",
		old:    "case n.domain == \"\" || ",
		new:    "case n.domain != \"\" || ",
		breaks: "a state and its copy are lost together",
	}, {
		name: "new-host-does-not-wait", file: "sharding/health.go",
		old:    "if !isWaiting || ",
		new:    "if isWaiting || ",
		breaks: "the next restart takes the only copy of a shard",
	}, {
		name: "copies-of-others-are-no-progress", file: "sharding/region_backups.go",
		old:    "b.received.Changed(b.Received()) || ",
		new:    "",
		breaks: "a stopping host leaves before its copies have been replaced",
	}, {
		name: "joining-member-casts-doubt", file: "sharding/internal/backup/peer.go",
		old:    "func hasBeenUp(m membership.Member) bool { return ",
		new:    "func hasBeenUp(m membership.Member) bool { return m.UID > 0 || ",
		breaks: "a replacement that fails to start costs the states of the lost host",
	}},
}

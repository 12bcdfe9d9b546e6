package main

import "time"

// followers holds the mutants for the code that schedules the followers of entities. They break the
// lines, the pauses, the shared renderings and the last read of a stopping node.
var followers = area{
	name:   "followers",
	checks: []check{{"./internal/readers/reading", time.Minute}, {"./internal/readers/reading/internal/line", time.Minute}, {"./httpapi", time.Minute}},
	mutants: []mutant{{
		name: "line-admits-everyone", file: readingDir + "internal/line/line.go",
		old:    "l.taken < l.turns && ",
		new:    "",
		breaks: "a crowd of followers takes all processors",
	}, {
		name: "groups-never-rotate", file: readingDir + "internal/line/line.go",
		old:    "\t\t\tl.rotation.MoveToBack(first)\n",
		new:    "",
		breaks: "the crowd of one entity starves the followers of all others",
	}, {
		name: "busy-line-leaves-no-gaps", file: readingDir + "internal/line/line.go",
		old:    "gap = l.gap",
		new:    "gap = 0",
		breaks: "a busy line leaves no time for requests",
	}, {
		name: "gaps-begin-at-once", file: readingDir + "internal/line/line.go",
		old:    "now.Sub(l.busySince) >= gapsAfter",
		new:    "now.Sub(l.busySince) >= 0",
		breaks: "a single change reaches a crowd late",
	}, {
		name: "slice-ignores-the-wait", file: readingDir + "internal/line/line.go",
		old:    "min(max(l.clock.Now().Sub(previousEnded), sliceMin), sliceMax)",
		new:    "sliceMin",
		breaks: "a busy node starves its followers",
	}, {
		name: "turn-is-not-passed-on", file: readingDir + "internal/line/line.go",
		old:    "\t\tl.dequeue(t)\n\t}\n\tl.admit()",
		new:    "\t\tl.dequeue(t)\n\t}",
		breaks: "followers wait for ever",
	}, {
		name: "small-states-have-no-line", file: readingDir + "pace.go",
		old:    "\treturn l.small",
		new:    "\treturn nil",
		breaks: "thousands of followers of a small state make requests time out",
	}, {
		name: "large-states-use-the-small-line", file: readingDir + "pace.go",
		old:    "return l.large",
		new:    "return l.small",
		breaks: "copies of large states use all processors",
	}, {
		name: "small-states-are-paced", file: readingDir + "pace.go",
		old:    "return v.bytes > largeState && all.draining == nil",
		new:    "return all.draining == nil",
		breaks: "changes of a small state arrive late",
	}, {
		name: "pause-has-no-limit", file: readingDir + "pace.go",
		old:    "min(max(pausePerWork*took, common), pauseMax)",
		new:    "max(pausePerWork*took, common)",
		breaks: "one slow copy stalls the followers for seconds",
	}, {
		name: "pause-forgets-the-refresh", file: readingDir + "pace.go",
		old:    "v.err == nil && v.requested > v.served",
		new:    "false",
		breaks: "a change during a pause never arrives",
	}, {
		name: "refresh-ignores-the-pause", file: readingDir + "refresh.go",
		old:    "if v.pause != nil {",
		new:    "if false {",
		breaks: "a large state is copied without a break",
	}, {
		name: "viewers-skip-the-line", file: readingDir + "followers.go",
		old:    "\t\treturn all.lines.small",
		new:    "\t\treturn nil",
		breaks: "thousands of viewers make requests time out",
	}, {
		name: "follower-keeps-its-turn", file: readingDir + "followers.go",
		old:    "\t\tf.turn.Leave()\n\t\tif !yield",
		new:    "\t\tif !yield",
		breaks: "a blocked follower delays the others",
	}, {
		name: "departure-keeps-the-turn", file: readingDir + "followers.go",
		old:    "\tv.followers.Remove(f.element)\n\tf.turn.Leave()",
		new:    "\tv.followers.Remove(f.element)",
		breaks: "each follower that gives up in line takes a turn with it",
	}, {
		name: "rendering-keeps-its-turn", file: readingDir + "audience.go",
		old:    "\tturn.Leave()\n\tdefer all.of.calls",
		new:    "\tdefer all.of.calls",
		breaks: "a blocked view delays other routes",
	}, {
		name: "rendering-has-no-pause", file: readingDir + "audience.go",
		old:    "min(pausePerWork*now.Sub(began), pauseMax)",
		new:    "0",
		breaks: "a large state is rendered without a break",
	}, {
		name: "every-rendering-is-reused", file: readingDir + "audience.go",
		old:    "a.DependsOnlyOnState && ",
		new:    "",
		breaks: "a new viewer keeps an outdated rendering",
	}, {
		name: "lost-state-is-rendered", file: readingDir + "audience.go",
		old:    "if losses == v.losses {",
		new:    "if true {",
		breaks: "viewers see a state that the journal has lost",
	}, {
		name: "stop-keeps-the-pause", file: readingDir + "drain.go",
		old:    "\t\t\tall.resumeRefreshes(v)\n",
		new:    "",
		breaks: "a stopping node waits for a pause to end",
	}, {
		name: "stop-reads-no-last-state", file: readingDir + "drain.go",
		old:    "\t\t\tall.poll(v)\n",
		new:    "",
		breaks: "followers miss the last state of a stopping node",
	}, {
		name: "stop-waits-for-ever", file: readingDir + "drain.go",
		old:    "return all.draining != nil && all.lastStates.Err() != nil",
		new:    "return false",
		breaks: "a view that blocks keeps the streams of a stopping node open",
	}},
}

package simtest

import (
	"fmt"
	"math"
	"strings"
)

// take holds the parameters for one run of a seed.
type take struct {
	seed uint64
	plan plan
	// first is true for the original run of a seed. Reruns, such as those for shrinking, don't log
	// and don't count towards the test's statistics.
	first bool
	echo  bool
	// detailed makes the run record requests, writes and messages for the failure report. If about
	// isn't empty, it records only those protocol messages that mention one of its strings.
	detailed bool
	about    []string
	keep     bool     // keep all trace records, to compare with a second run
	follow   []record // trace of an earlier run that this run must reproduce
}

type outcome struct {
	take
	index int // position of this seed in the test's list of seeds
	w     *World
	v     *verdict
	// hang describes why the run hung, and is empty if it finished. After a hang the fields w and v
	// are nil, because the stuck goroutines may still use their values.
	hang    string
	differs string // how two runs of the seed diverged; empty if they didn't
}

func (o *outcome) passed() bool {
	return o.hang == "" && o.differs == "" && !o.v.failed && !o.v.skipped
}

func (o *outcome) skipped() bool {
	return o.hang == "" && o.differs == "" && !o.v.failed && o.v.skipped
}

// rank returns a sort key for failed seeds; the seed with the lowest key is reported. Seeds that
// failed through [World.T] come first, in list order.
//
// A script may instead fail the enclosing test directly, which makes all running seeds appear to
// fail. Among those seeds, one whose script was aborted ranks first, because it caused the failure.
// The rest have equal keys, so the stable sort selects the seed that finished first.
func (o *outcome) rank() int {
	switch {
	case !o.v.outer:
		return o.index
	case o.v.exited:
		return math.MaxInt - 1
	}
	return math.MaxInt
}

// play runs a seed once, on a goroutine of its own, and waits until the run ends or hangs.
func (s *scenario) play(r take) *outcome {
	v := &verdict{TB: s.t, failedBefore: s.t.Failed()}
	v.quiet.Store(!r.first)
	w := newWorld(v, r.seed)
	v.w, w.plan, w.echo = w, r.plan, r.echo
	w.trace.keep, w.trace.follow = r.keep, r.follow
	w.chronicle.detailed, w.chronicle.about = r.detailed, r.about
	if r.first {
		w.campaign = s.campaign
	}
	dog := &watchdog{w: w, limits: s.limits, progress: s.progress, replay: func() string { return s.replay(r) }}
	if hang := dog.run(func() { w.perform(v, s.script) }); hang != "" {
		v.quiet.Store(true) // a hung run must not log after the test has ended
		return &outcome{take: r, hang: hang}
	}
	if r.echo {
		fmt.Printf("seed %d: %d events, %v of virtual time, hash %#x\nswarm: %v\n", r.seed, w.trace.count, w.Elapsed(), w.trace.hash, w.drawn)
	}
	return &outcome{take: r, w: w, v: v}
}

// perform runs the script and the checks at its end, and closes the world.
func (w *World) perform(v *verdict, script func(w *World)) {
	returned := false
	defer v.clean()
	defer w.close()
	defer func() {
		switch p := recover(); {
		case p != nil:
			v.add(fmt.Sprintf("panic: %v\n%s", p, listFrames(callers(), maxFrames)))
		case v.failed || v.skipped:
		case !returned && v.TB.Skipped():
			v.skipped = true
		case !returned || v.Failed():
			v.outer, v.exited = true, !returned
			v.add(strings.Join([]string{
				"the outer test has failed (see its message above), or the script has called runtime.Goexit.",
				"Pass w.T() to assertions in the script: only then can a failure be shrunk, and traced to its entity.",
			}, "\n"))
		}
	}()
	script(w)
	if !v.Failed() {
		w.checkLeaks()
		w.checkEnd()
	}
	if w.drawn.Stale > 0 && w.mayRepeat && w.members != nil {
		w.Sometimes("a message of a protocol came again, or late", w.repeats)
	}
	w.campaign.measured(w.availability)
	returned = true
}

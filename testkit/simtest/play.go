package simtest

import (
	"fmt"
	"math"
	"strings"
)

// take says how to run a seed once.
type take struct {
	seed uint64
	plan plan
	// first is true for the run that counts for the test. Later runs of the seed log nothing.
	first bool
	echo  bool
	// detailed asks for a detailed chronicle, with the protocol messages about the given words.
	detailed bool
	about    []string
	keep     bool     // see trace
	follow   []record // see trace
}

type outcome struct {
	take
	index   int // in the list of seeds
	w       *World
	v       *verdict
	hang    string // why the run never ended; w and v are then nil, because they are still in use
	differs string // how a second run differed
}

func (o *outcome) passed() bool {
	return o.hang == "" && o.differs == "" && !o.v.failed && !o.v.skipped
}

func (o *outcome) skipped() bool {
	return o.hang == "" && o.differs == "" && !o.v.failed && o.v.skipped
}

// rank orders failures for the report. When an outer test fails, all running seeds see that. Then the seed
// whose script was cut short is the cause, or else most likely the seed that ended first.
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
		v.quiet.Store(true) // the run may continue when the test has ended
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
		w.checkRest()
		w.checkEnd()
	}
	if w.drawn.Stale > 0 && w.mayRepeat && w.members != nil {
		w.Sometimes("a message of a protocol came again, or late", w.repeats)
	}
	w.campaign.measured(w.availability)
	returned = true
}

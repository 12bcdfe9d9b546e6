package actor

import (
	"context"
	"fmt"
	"runtime"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
)

// Go can't return the stack of a single other goroutine, and runtime.Stack stops the process
// while it walks all of them. The goroutine profile walks them while the process runs, but
// has no goroutine numbers. So each worker carries a profiler label, by which the watchdog
// finds the worker in the profile.

const (
	workerLabel = "troupe.worker"
	// workerLabelValues bounds the values of the label, because continuous profilers keep a
	// series for each value.
	workerLabelValues = 1024
	// profileDepth is the number of frames at which the profile cuts a stack off by default.
	profileDepth = 128
	// maxCandidates limits the number of stacks in a [SlowTurn] report, if the profiler label
	// doesn't identify a single goroutine.
	maxCandidates = 4
	// turnFunction is the function name by which a stack is recognised as running an actor's turn.
	turnFunction = "/actor.(*cell).Run"
)

func labelOf(goroutine uint64) string { return strconv.FormatUint(goroutine%workerLabelValues, 10) }

// setGoroutine records the id of the worker's goroutine and gives that goroutine a pprof label, so
// that the stack of a slow turn can be found. It does nothing if the detection of slow turns is
// off.
func (w *worker) setGoroutine() {
	if w.p.watchdog.limit <= 0 {
		return
	}
	n := goroutineNumber()
	w.goroutine.Store(n)
	w.labels = pprof.WithLabels(context.Background(), pprof.Labels(workerLabel, labelOf(n)))
	w.restoreLabels()
}

// restoreLabels gives the goroutine its label back, which a handler may have replaced with
// pprof.Do.
func (w *worker) restoreLabels() {
	if w.labels != nil {
		pprof.SetGoroutineLabels(w.labels)
	}
}

// baseLabels returns the labels that the goroutine has between turns. w may be nil.
func (w *worker) baseLabels() context.Context {
	if w == nil || w.labels == nil {
		return context.Background()
	}
	return w.labels
}

// turnStacks are the stacks of the goroutines that are in a turn, by the value of their worker
// label. Those without the label are under "".
type turnStacks map[string][]string

// takeTurnStacks takes a goroutine profile, and returns the stacks of all running turns. The total
// time grows with the number of goroutines, but the two stop-the-world pauses don't.
func takeTurnStacks() turnStacks {
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1) // a Builder doesn't fail
	stacks := turnStacks{}
	for record := range strings.SplitSeq(profile.String(), "\n\n") {
		_, record, _ = strings.Cut(record, " @ ")
		addresses, rest, _ := strings.Cut(record, "\n")
		var label string
		if _, value, ok := strings.Cut(rest, `"`+workerLabel+`":"`); ok {
			label, _, _ = strings.Cut(value, `"`)
		}
		// Goroutines that a handler starts inherit the label, but aren't in a turn. A truncated
		// stack may have lost turnFunction, so it is kept if it has a label.
		pcs := strings.Fields(addresses)
		if !strings.Contains(rest, turnFunction) && (label == "" || len(pcs) < profileDepth) {
			continue
		}
		if stack := formatStack(pcs); len(stacks[label]) < maxCandidates && !slices.Contains(stacks[label], stack) {
			stacks[label] = append(stacks[label], stack)
		}
	}
	return stacks
}

// formatStack formats program counters like a traceback. Unlike the text of the profile, the
// result has the runtime's frames, which say what the goroutine waits for.
func formatStack(addresses []string) string {
	pcs := make([]uintptr, 0, len(addresses))
	for _, a := range addresses {
		if pc, err := strconv.ParseUint(a, 0, 64); err == nil {
			pcs = append(pcs, uintptr(pc))
		}
	}
	var text strings.Builder
	for frames, more := runtime.CallersFrames(pcs), len(pcs) > 0; more; {
		var f runtime.Frame
		f, more = frames.Next()
		if f.Function != "runtime.goexit" {
			fmt.Fprintf(&text, "\n%s(...)\n\t%s:%d", f.Function, f.File, f.Line)
		}
	}
	return text.String()
}

// of returns the stack of a worker's goroutine, or "" if it isn't in a turn. If its label is
// missing or shared with another worker, of returns the stacks that may be the worker's, and
// marks them as such.
func (s turnStacks) of(goroutine uint64) string {
	own := s[labelOf(goroutine)]
	if len(own) == 1 {
		return fmt.Sprintf("goroutine %d:%s", goroutine, own[0])
	}
	if len(own) == 0 {
		own = s[""]
	}
	candidates := make([]string, len(own))
	for i, stack := range own {
		candidates[i] = fmt.Sprintf("goroutine %d, candidate %d of %d:%s", goroutine, i+1, len(own), stack)
	}
	return strings.Join(candidates, "\n\n")
}

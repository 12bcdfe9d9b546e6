package multinode

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
)

// mergedLog returns the events of the test and the output of its processes, by time.
func mergedLog(events *stream, processes []*Process) string {
	streams, width := []*stream{events}, len(events.source)
	for _, p := range processes {
		streams, width = append(streams, p.stdout, p.stderr), max(width, len(p.label))
	}
	var b strings.Builder
	b.WriteString("output of all processes, by time:\n")
	for _, s := range streams {
		if _, dropped := s.kept(); dropped > 0 {
			fmt.Fprintf(&b, "(%d earlier lines of %s were dropped)\n", dropped, s.source)
		}
	}
	for _, l := range merge(streams...) {
		fmt.Fprintf(&b, "%s %-*s | %s\n", l.at.Format("15:04:05.000"), width, l.source, l.text)
	}
	return b.String()
}

// suspects returns the processes that may hang: those that still run although the test's wait for
// them has timed out. If there are none and otherwiseAll is set, it returns all running processes,
// because the test may have waited for one without using this package.
func suspects(processes []*Process, otherwiseAll bool) []*Process {
	running := slices.DeleteFunc(slices.Clone(processes), func(p *Process) bool { return !p.running() })
	hanging := slices.DeleteFunc(slices.Clone(running), func(p *Process) bool { return !p.hangs.Load() })
	if len(hanging) == 0 && otherwiseAll {
		return running
	}
	return hanging
}

// dumpGoroutines ends processes with SIGQUIT, and returns the goroutines that they print.
func dumpGoroutines(processes []*Process) string {
	if !hasSignals {
		return "(" + runtime.GOOS + " can't ask a process for its goroutines)\n"
	}
	dumps := make([]string, len(processes))
	var all sync.WaitGroup
	for i, p := range processes {
		all.Go(func() {
			before, dropped := p.stderr.kept()
			seen := dropped + len(before)
			p.quit()
			after, dropped := p.stderr.kept()
			if dump := condense(textOf(after[max(0, seen-dropped):])); dump != "" {
				dumps[i] = fmt.Sprintf("\ngoroutines of %s:\n%s", p.label, dump)
			}
		})
	}
	all.Wait()
	return strings.Join(dumps, "")
}

// panicking reports whether the calling goroutine is unwinding from a panic. t.Failed can't detect
// this, because a test that panics is marked as failed only after its cleanup functions have run.
func panicking() bool {
	callers := make([]uintptr, 64)
	for frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)]); ; {
		frame, more := frames.Next()
		if found := frame.Function == "runtime.gopanic"; found || !more {
			return found
		}
	}
}

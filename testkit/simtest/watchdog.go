package simtest

import (
	"fmt"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// maxHeap is the memory that all worlds of a test may use together.
const maxHeap = 8 << 30

// hangLimits holds the thresholds at which the watchdog reports that a run hangs.
type hangLimits struct {
	tick time.Duration // real time between two inspections by the watchdog
	// blocked is the number of consecutive inspections that must find all of a world's goroutines
	// blocked before a deadlock is reported.
	blocked int
	// event and script limit the processor time without progress before an endless loop is
	// reported. event applies inside one simulated event, and script to the test script, which may
	// legitimately compute for longer.
	event, script time.Duration
	total         time.Duration // real time without an event after which a run counts as hung
}

func defaultHangLimits(total time.Duration) hangLimits {
	return hangLimits{tick: 500 * time.Millisecond, blocked: 6, event: 6 * time.Second, script: 30 * time.Second, total: total}
}

// watchdog detects a simulation that hangs in real time. Elapsed time alone is unreliable on an
// overloaded machine, so the watchdog inspects the world's goroutines. It reports a deadlock if all
// are blocked, and an endless loop if they use much processor time without completing an event.
type watchdog struct {
	w        *World
	limits   hangLimits
	progress *progress
	replay   func() string
	root     atomic.Pointer[string] // the id of the script's goroutine

	beat uint64
	// stalls counts the consecutive inspections that found no new event, and blocks those that also
	// found all goroutines blocked.
	stalls, blocks int
	// cpu is the processor time that the test binary had used at the last inspection. spent
	// estimates the processor time that this world has used since its last event.
	cpu, spent time.Duration
}

// run calls f on a new goroutine and monitors it. It returns "" when f finishes, or a description
// of the hang if f is stuck.
func (d *watchdog) run(f func()) (hang string) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		d.root.Store(new(goroutineID()))
		f()
	}()
	timer := time.NewTimer(d.limits.tick)
	defer timer.Stop()
	for ; hang == ""; timer.Reset(d.limits.tick) {
		select {
		case <-done:
			return ""
		case <-timer.C:
			hang = d.inspect()
		}
	}
	return fmt.Sprintf("hangs at %s of virtual time: %s", seconds(time.Duration(d.w.reached.Load())), hang)
}

func (d *watchdog) inspect() (hang string) {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	if m.HeapAlloc > maxHeap { // nothing can stop the goroutine that allocates
		panic(fmt.Sprintf("seed %d runs, or one beside it, while %d MiB are in use: something grows without bound\nreplay: %s",
			d.w.seed, m.HeapAlloc>>20, d.replay()))
	}
	d.progress.running(d.w.seed, time.Duration(d.w.reached.Load()))
	before, root := d.cpu, d.root.Load()
	d.cpu = cpuTime()
	if beat := d.w.beat.Load(); beat != d.beat || root == nil || before == 0 && d.cpu > 0 {
		d.beat, d.stalls, d.blocks, d.spent = beat, 0, 0, 0
		return ""
	}
	d.stalls++
	all := goroutines()
	world := descendants(all, *root)
	busy := slices.IndexFunc(world, func(g goroutine) bool { return !g.blocked() })
	if len(world) == 0 {
		return "" // the run has just finished
	}
	if busy < 0 {
		d.blocks++
		if d.blocks >= d.limits.blocked {
			return deadlock(world)
		}
		return ""
	}
	d.blocks = 0
	if world[busy].runs() { // the scheduler shares the processors evenly
		running := slices.DeleteFunc(all[1:], func(g goroutine) bool { return !g.runs() })
		d.spent += (d.cpu - before) / time.Duration(len(running))
	}
	return d.overdue(world[0], world[busy])
}

// overdue returns a description of the hang if the goroutine busy has exceeded the limit on
// processor time or real time without an event. Otherwise it returns "".
func (d *watchdog) overdue(script, busy goroutine) string {
	limit, stack := d.limits.script, listFrames(busy.own(), maxFrames)
	if script.calls(module + "/testkit/simtest.(*World).enter") {
		limit = d.limits.event
	}
	switch waited := time.Duration(d.stalls) * d.limits.tick; {
	case d.spent > limit:
		return fmt.Sprintf("goroutine %s has computed for %v without an event, probably in an endless loop\n%s", busy.id, limit, stack)
	case waited > d.limits.total:
		return fmt.Sprintf("no event for %v of real time (-sim.hang); goroutine %s is in the state %q\n%s", d.limits.total, busy.id, busy.state, stack)
	}
	return ""
}

// descendants returns the goroutine root, and then those that it has started, directly or not.
func descendants(all []goroutine, root string) (found []goroutine) {
	children := map[string][]goroutine{}
	for _, g := range all {
		if g.id == root {
			found = append(found, g)
		}
		children[g.parent] = append(children[g.parent], g)
	}
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i].id]...)
	}
	return found
}

func (g goroutine) runs() bool { return g.state == "running" || g.state == "runnable" }

// blocked reports whether only another goroutine can wake g. A sync.Once doesn't count: another
// world may be running its function.
func (g goroutine) blocked() bool {
	return !g.calls("sync.(*Once)") && slices.ContainsFunc([]string{"coroutine", "sync.", "chan ", "select"},
		func(prefix string) bool { return strings.HasPrefix(g.state, prefix) })
}

// deadlock returns the report for a world whose goroutines are all blocked. It names the blocking
// call and, if that waits for a mutex, the suspended functions that may hold the mutex.
func deadlock(world []goroutine) string {
	at := slices.IndexFunc(world, func(g goroutine) bool {
		return g.state != "coroutine" && len(g.frames) > 0 && !strings.HasSuffix(g.frames[0].function, "simtest.apart")
	})
	waiter := world[max(at, 0)]
	frames := waiter.own()
	if len(frames) == 0 {
		frames = append(waiter.frames, frame{})
	}
	text := fmt.Sprintf("goroutine %s is blocked in %s at %s%s\n%s", waiter.id, waiter.state, frames[0].place(), source(frames[0]), listFrames(frames, maxFrames))
	if !strings.Contains(waiter.state, "Mutex") {
		return text + "\nNothing else runs meanwhile. Block only through the executor: with an ask, a Latch or Client.Sleep."
	}
	var holders []string
	for _, g := range world {
		own := g.own()
		i := slices.IndexFunc(own, func(f frame) bool { return path.Dir(f.file) == path.Dir(frames[0].file) })
		if g.id == waiter.id || i < 0 || !g.calls(module+"/testkit/simtest.(*World).wait") {
			continue
		}
		switch line := listFrames(own[i:], 1) + source(own[i]); {
		case slices.Contains(holders, line):
		case receiver(own[i]) == receiver(frames[0]):
			holders = slices.Insert(holders, 0, line)
		default:
			holders = append(holders, line)
		}
	}
	if len(holders) == 0 {
		return text + "\nThe goroutine holds the lock itself, or a function has returned without unlocking it."
	}
	return text + "\nA lock must not be held during an ask or another wait. These functions are waiting, the likeliest holder first:\n" +
		strings.Join(holders[:min(len(holders), maxFrames)], "\n")
}

// receiver returns the name of a frame's function without its last part: for a method, its type.
func receiver(f frame) string { return f.function[:max(0, strings.LastIndexByte(f.function, '.'))] }

// source returns ": " followed by the source line of f, or "" if the file can't be read. With
// -trimpath, it finds only the files of the test's own package, which are in the working directory.
func source(f frame) string {
	text, err := os.ReadFile(f.file)
	if dir, _ := os.Getwd(); err != nil && path.Base(path.Dir(f.file)) == path.Base(dir) {
		text, _ = os.ReadFile(path.Base(f.file))
	}
	if lines := strings.Split(string(text), "\n"); len(text) > 0 && f.line >= 1 && f.line <= len(lines) {
		return ": " + strings.TrimSpace(lines[f.line-1])
	}
	return ""
}

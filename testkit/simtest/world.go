package simtest

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// start is the time at which every world begins.
var start = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// Limits at which a simulation that makes no progress fails.
const (
	maxDrive   = 3 * time.Hour // virtual time that a blocking call of the script may take
	maxInstant = 1_000_000     // most events that may run without virtual time advancing
)

// World is one simulation: nodes, the network between them, a database, a clock and a random seed.
// Events run one at a time, while the test script waits, and the seed determines every choice.
// [Run] creates worlds. A World is not safe for concurrent use.
type World struct {
	t     testing.TB
	seed  uint64
	now   int64
	leapt time.Duration // total wall clock time that FastForward has skipped
	queue queue
	seq   uint64
	ties  *rand.Rand

	trace   trace
	beat    atomic.Uint64 // progress counter, which the watchdog reads to detect hangs
	reached atomic.Int64  // copy of the virtual time for the watchdog's goroutine
	logs    logs
	echo    bool // also print logs and notes to standard output

	nodes   []*Node // all nodes, in the order of creation
	current *strand // the running coroutine; nil for the script and for timer functions
	idle    []*strand
	// left holds the coroutines that have called runtime.Goexit. They stay suspended until the
	// world is closed.
	left    []*strand
	strands uint64
	// contexts lists the contexts that are polled between events, in order to run a callback when
	// they are done.
	contexts []*watchedContext
	// dispatching is true while an event runs, and false while the script does.
	dispatching bool
	searching   bool   // set while a linearizability search is running
	serving     string // name of the Service whose handler is running, if any
	instant     int64
	instantRun  int

	net       *network
	disk      *disk
	swarm     Swarm
	plan      plan
	used      usage
	chronicle chronicle
	services  []*availability
	bursts    []*actor.Latch // one latch per call of Burst, opened when the burst ends
	clients   *process       // fault-free process in which clients run; created lazily
	scripted  int            // number of clients created by World.Client
	histories []func()       // Check method of each History, called after the script
	// identity, if set, is the fingerprint by which shrinking recognises this run's failure.
	// Otherwise one is derived from the failure's message and stack.
	identity string
	// drawn holds the fault settings that were passed to SetSwarm. They are kept here even after
	// [World.Chaos] has turned the faults off.
	drawn    Swarm
	checkers []Checker
	members  *Membership // membership checker; nil until Members is called
	about    []string    // ids or addresses on which the failure report focuses
	campaign *campaign
	repeats  int // number of duplicate or late protocol messages delivered
	// mayRepeat is set once a process has started with the fault Swarm.Stale, which delivers
	// protocol messages twice or late.
	mayRepeat bool
	// busy is set by [World.StaysBusy], and makes the final leak check ignore pending timers, open
	// asks and blocked functions.
	busy   bool
	failed bool
	closed bool

	availability Availability
	// majority checks that no process downs all members while a majority of them is healthy and
	// connected. It is nil unless [World.RequireMajority] was called.
	majority *majority
	proofs   *proofs // proof-of-death checker; nil until a process needs it
}

func newWorld(t testing.TB, seed uint64) *World {
	w := &World{t: t, seed: seed, used: usage{sizes: map[string]int{}, repeats: map[uint64]uint64{}}}
	w.ties = w.Rand("ties")
	w.SetSwarm(calm())
	w.net = newNetwork(w)
	w.disk = newDisk(w)
	return w
}

// T returns the testing.TB to use for assertions in this world. Its FailNow may be called from the
// script, from actors and from checkers.
func (w *World) T() testing.TB { return w.t }

// Seed returns the seed of the world.
func (w *World) Seed() uint64 { return w.seed }

// Now returns the virtual time. The clocks of nodes may be skewed.
func (w *World) Now() time.Time { return start.Add(time.Duration(w.now) + w.leapt) }

// Elapsed returns the virtual time since the world began, without the leaps of [World.FastForward].
func (w *World) Elapsed() time.Duration { return time.Duration(w.now) }

// Hash returns a hash of all events so far. It is the same in every run of the same seed
// and code.
func (w *World) Hash() uint64 { return w.trace.hash }

// Pending returns the number of scheduled events.
func (w *World) Pending() int { return len(w.queue.events) }

// Events returns the number of events that have happened.
func (w *World) Events() uint64 { return w.trace.count }

// Rand returns a new random generator whose sequence is determined by the world's seed and the name
// stream. Generators with different names are independent.
func (w *World) Rand(stream string) *rand.Rand {
	h := fnv.New64a()
	h.Write([]byte(stream))
	return rand.New(rand.NewPCG(w.seed, h.Sum64()))
}

func (w *World) push(what event, d time.Duration) *event {
	return w.enqueue(w.queue.fresh(what), d)
}

func (w *World) enqueue(e *event, d time.Duration) *event {
	w.seq++
	e.seq = w.seq
	// Order simultaneous events randomly, so that different seeds explore different interleavings.
	e.tie = w.ties.Uint64()
	e.at = w.now + int64(max(d, 0))
	w.queue.push(e)
	return e
}

func (w *World) after(d time.Duration, k kind, label string, arg uint64, f func()) {
	w.push(event{kind: k, label: label, arg: arg, call: f}, d)
}

// step removes the earliest event from the queue and runs it. The event is discarded if its process
// is dead, and held back if the process is paused. Even then step doesn't continue with the next
// event, which may be due after the caller's time limit. Call nextAt first to check that there is
// an event.
func (w *World) step() {
	switch e := w.queue.pop(); {
	case e.proc != nil && e.proc.dead:
	case e.proc != nil && e.proc.isPaused():
		e.proc.held = append(e.proc.held, e)
	default:
		w.enter(e)
		w.queue.recycle(e)
	}
}

// enter advances virtual time to e, adds e to the trace, runs it, and then runs the checkers. The
// watchdog looks for this method's name in stack dumps.
func (w *World) enter(e *event) {
	e.done = true
	w.now = max(w.now, e.at)
	if w.now != w.instant {
		w.instant, w.instantRun = w.now, 0
		w.reached.Store(w.now)
	} else {
		w.instantRun++
		if w.instantRun > maxInstant {
			w.fail(fmt.Sprintf("%d events without any time passing; the last: %s", maxInstant, w.lastText()))
		}
	}
	r := record{at: w.now, label: e.label, arg: e.arg, seq: e.seq, kind: e.kind}
	if e.proc != nil {
		r.node, r.process = e.proc.node.name, e.proc.uid
	}
	w.trace.add(r, e.task)
	w.beat.Add(1)
	w.dispatching = true
	switch {
	case e.task != nil:
		w.run(e.proc, e.task, nil)
	case e.strand != nil:
		w.resume(e.strand)
	case e.kind == kindGo:
		w.run(e.proc, nil, e.call)
	default:
		e.call()
	}
	w.dispatching = false
	w.check()
}

func (w *World) lastText() string { return w.trace.tail(1) }

// drive runs the world until done returns true. It implements the blocking calls of the
// script.
func (w *World) drive(what string, done func() bool) {
	w.t.Helper()
	limit := w.now + int64(maxDrive)
	for !done() {
		if at, ok := w.nextAt(); !ok || at > limit {
			w.fail(fmt.Sprintf("the script waits for %s, which did not happen within %v of virtual time", what, maxDrive))
		}
		w.step()
	}
}

// Run runs the simulation for the duration d of virtual time.
func (w *World) Run(d time.Duration) {
	w.t.Helper()
	w.onlyScript("Run")
	limit := w.now + int64(d)
	for {
		at, ok := w.nextAt()
		if !ok || at > limit {
			break
		}
		w.step()
	}
	w.now = max(w.now, limit)
}

// Cond is a condition for [World.Until] to wait for. It returns "" if the condition holds.
// Otherwise it returns a description of what is still missing, which is printed if the wait times
// out.
type Cond func() (pending string)

// That turns a predicate into a Cond.
func That(holds func() bool) Cond {
	return func() string {
		if holds() {
			return ""
		}
		return "the condition"
	}
}

// Until runs the simulation until cond holds. If that takes longer than bound in virtual time, the
// seed fails with a message that contains why and the last result of cond.
func (w *World) Until(why string, bound time.Duration, cond Cond) {
	w.t.Helper()
	w.onlyScript("Until")
	if pending := w.runUntil(bound, cond); pending != "" {
		w.identity = "until " + w.template(why)
		w.fail(fmt.Sprintf("not within %v of virtual time: %s: pending: %s", bound, why, pending))
	}
}

// runUntil runs the simulation until cond holds, for at most bound. It returns the last result of
// cond.
func (w *World) runUntil(bound time.Duration, cond Cond) (pending string) {
	limit := w.now + int64(bound)
	// A condition may inspect whole nodes, so it is checked only once a millisecond, and before a
	// long time without events.
	const pace, lull = int64(time.Millisecond), int64(100 * time.Millisecond)
	next := w.now
	for {
		at, ok := w.nextAt()
		if w.now >= next || !ok || at > limit || at-w.now > lull {
			if cond() == "" {
				return ""
			}
			next = w.now + pace
			at, ok = w.nextAt() // the condition may have scheduled events
		}
		if !ok || at > limit {
			break
		}
		w.step()
	}
	w.now = max(w.now, limit)
	return cond()
}

func (w *World) onlyScript(verb string) {
	if w.current != nil || w.dispatching {
		w.fail(verb + " is for the script, not for what runs inside the world")
	}
}

// Note adds a formatted note to the run's log and timeline. The note affects [World.Hash], so its
// text must be deterministic. A failure report shows the notes that mention the affected entity.
func (w *World) Note(format string, args ...any) {
	column := ""
	if w.current != nil {
		column = w.current.proc.node.name
	}
	w.note(topicNote, column, fmt.Sprintf(format, args...))
}

// fault records an injected fault in the trace, the log and the report's timeline. column names the
// affected node, service or database, and is empty for a fault between nodes.
func (w *World) fault(column, format string, args ...any) {
	w.note(topicFault, column, fmt.Sprintf(format, args...))
}

// repair records the end of a fault, or the start of a process, in the trace, the log and the
// report's timeline.
func (w *World) repair(column, format string, args ...any) {
	w.note(topicRepair, column, fmt.Sprintf(format, args...))
}

func (w *World) note(t topic, column, text string) {
	w.trace.add(record{at: w.now, label: text, kind: kindNote}, nil)
	w.record(entry{topic: t, column: column, text: text})
	w.line("world", text)
}

// Failf fails the seed. The script, actors and checkers may call it.
func (w *World) Failf(format string, args ...any) {
	w.t.Helper()
	w.fail(fmt.Sprintf(format, args...))
}

func (w *World) fail(text string) {
	w.t.Helper()
	w.failed = true
	w.t.Fatalf("%s", text)
}

func (w *World) line(who, text string) {
	line := fmt.Sprintf("%14.6f  %-8s %s\n", time.Duration(w.now).Seconds(), who, text)
	w.logs.add(line)
	if w.echo {
		fmt.Print(line)
	}
}

func (w *World) close() {
	if w.closed {
		return
	}
	w.closed = true
	for _, n := range w.nodes {
		if n.proc != nil {
			n.proc.kill()
		}
	}
	if w.clients != nil {
		w.clients.kill()
	}
	for _, s := range w.idle {
		s.stop()
	}
	for _, s := range w.left {
		apart(s.stop)
	}
	w.idle, w.left = nil, nil
	// A sync.Pool may keep objects of the world alive for some time. They must not keep
	// all of it alive.
	w.queue, w.net, w.checkers = queue{}, nil, nil
}

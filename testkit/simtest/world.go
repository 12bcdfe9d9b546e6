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

// Limits that end a world that makes no progress.
const (
	maxDrive   = 3 * time.Hour // virtual time that a blocking call of the script may take
	maxInstant = 1_000_000     // events at the same virtual time
)

// World is one simulation: nodes, the network between them, a database, a clock and a
// seed. Events run one after the other on the goroutine of the test, and the seed
// determines every choice. [Run] makes worlds. A World is not safe for concurrent use.
type World struct {
	t     testing.TB
	seed  uint64
	now   int64
	leapt time.Duration // how far FastForward has put the wall clocks ahead of now
	queue queue
	seq   uint64
	ties  *rand.Rand

	trace   trace
	beat    atomic.Uint64 // counts steps of work, for the watchdog
	reached atomic.Int64  // now, for the watchdog
	logs    logs
	echo    bool // also write logs and notes to the test's output

	nodes   []*Node // in the order of creation
	current *strand // the running coroutine; nil for the script and for timer functions
	idle    []*strand
	left    []*strand // their jobs have called runtime.Goexit
	strands uint64
	// contexts are looked at between events.
	contexts []*watchedContext
	// dispatching is true while an event runs, and false while the script does.
	dispatching bool
	searching   bool   // porcupine is calling a Model
	serving     string // the Service whose function is running
	instant     int64
	instantRun  int

	net       *network
	disk      *disk
	swarm     Swarm
	plan      plan
	used      usage
	chronicle chronicle
	services  []*availability
	bursts    []*actor.Latch // each opens at the end of its burst
	clients   *process       // see outsider
	scripted  int            // calls of Client
	histories []func()       // their checks
	identity  string         // what tells the failure from others, if its text doesn't
	drawn     Swarm          // the swarm before the faults ended
	checkers  []Checker
	members   *Membership // made by Members
	about     []string    // the subject of the broken invariant
	campaign  *campaign
	repeats   int  // messages that were repeated or late
	mayRepeat bool // some process has started with Swarm.Stale
	busy      bool // see StaysBusy
	failed    bool
	closed    bool

	availability Availability
	majority     *majority // made by RequireMajority
	proofs       *proofs   // nil until a process uses proof of death
}

func newWorld(t testing.TB, seed uint64) *World {
	w := &World{t: t, seed: seed, used: usage{sizes: map[string]int{}, repeats: map[uint64]uint64{}}}
	w.ties = w.Rand("ties")
	w.SetSwarm(calm())
	w.net = newNetwork(w)
	w.disk = newDisk(w)
	return w
}

// T returns the test of the world. Its FailNow works in the script, in actors and in
// checkers.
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

// Rand returns a random generator for a stream. Streams don't influence each other.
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
	e.tie = w.ties.Uint64()
	e.at = w.now + int64(max(d, 0))
	w.queue.push(e)
	return e
}

func (w *World) after(d time.Duration, k kind, label string, arg uint64, f func()) {
	w.push(event{kind: k, label: label, arg: arg, call: f}, d)
}

// step runs the event that nextAt has announced, unless its process is dead or paused. It never goes on to the following
// event, which may lie beyond the caller's limit.
func (w *World) step() {
	switch e := w.queue.pop(); {
	case e.proc != nil && e.proc.dead:
	case e.proc != nil && e.proc.paused:
		e.proc.held = append(e.proc.held, e)
	default:
		w.enter(e)
		w.queue.recycle(e)
	}
}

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

// Run lets virtual time d pass.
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

// Cond is a condition to wait for. It returns "" if it holds, and otherwise what is
// missing, which the message of a timeout quotes.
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

// Until runs the world until cond holds. If that takes longer than bound in virtual time,
// the seed fails and says what was missing.
func (w *World) Until(why string, bound time.Duration, cond Cond) {
	w.t.Helper()
	w.onlyScript("Until")
	limit := w.now + int64(bound)
	// A condition may inspect whole nodes, so it is checked only once a millisecond, and before a long time without events.
	const pace, lull = int64(time.Millisecond), int64(100 * time.Millisecond)
	next := w.now
	for {
		at, ok := w.nextAt()
		if w.now >= next || !ok || at > limit || at-w.now > lull {
			if cond() == "" {
				return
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
	if pending := cond(); pending != "" {
		w.identity = "until " + w.template(why)
		w.fail(fmt.Sprintf("not within %v of virtual time: %s: pending: %s", bound, why, pending))
	}
}

func (w *World) onlyScript(verb string) {
	if w.current != nil || w.dispatching {
		w.fail(verb + " is for the script, not for what runs inside the world")
	}
}

// Note adds a note to the trace and the hash. The report of a failure shows the notes that name the
// entity concerned.
func (w *World) Note(format string, args ...any) {
	lane := ""
	if w.current != nil {
		lane = w.current.proc.node.name
	}
	w.note(topicNote, lane, fmt.Sprintf(format, args...))
}

// fault notes a fault of a node, a service or the database; without a lane, of the network.
func (w *World) fault(lane, format string, args ...any) {
	w.note(topicFault, lane, fmt.Sprintf(format, args...))
}

// repair notes the end of a fault.
func (w *World) repair(lane, format string, args ...any) {
	w.note(topicRepair, lane, fmt.Sprintf(format, args...))
}

func (w *World) note(t topic, lane, text string) {
	w.trace.add(record{at: w.now, label: text, kind: kindNote}, nil)
	w.record(entry{topic: t, lane: lane, text: text})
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

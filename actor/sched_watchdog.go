package actor

import (
	"bytes"
	"cmp"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/base/logging"
)

// SlowTurn is published when an actor takes longer than Config.SlowTurn for one message,
// because it computes or blocks. It is published once for that message, possibly while the
// handler is still running. A long turn of many short messages is not slow.
//
// The stack comes from a goroutine profile. A system profiles at most once in ten seconds, and for
// at most 5 % of its time. The handler's goroutine is found by its profiler label, so if a handler
// replaces the labels, as pprof.Do does, the report shows up to four candidate stacks.
type SlowTurn struct {
	Actor PID
	// For is how long the message had taken when it was noticed.
	For time.Duration
	// Stack is the stack of the actor's goroutine. It can be empty: stacks are taken at
	// most once in ten seconds, and the turn may have ended by then. A process with more
	// than 25,000 goroutines takes them only after one slow turn for each 25,000.
	Stack string
}

// watchdog finds turns that take too long. It adds next to nothing to the cost of a turn:
// a queue only notes its current cell, and the monitor looks at the queues from time to
// time.
type watchdog struct {
	p     *workers
	limit time.Duration

	mu          sync.Mutex
	inLane      map[*worker]*turnWatch // turns on goroutines without a queue
	profiling   bool                   // a goroutine profile is being taken
	nextProfile time.Time              // the earliest time for another one
	budget      int                    // how many goroutines it may visit

	// Only the monitor uses these fields.
	queues       []turnWatch
	last         time.Time // time of the last look
	logged       int       // slow turns logged since hushed
	suppressedAt time.Time
}

// turnWatch is a running turn that may become a slow one.
type turnWatch struct {
	cell      *cell
	turn      uint64
	goroutine uint64
	handled   uint64 // the cell's count of messages, which hasn't changed since then
	since     time.Time
	reported  bool
}

// watchOf begins to watch the worker's turn of c, which may be nil.
func (w *worker) watchOf(c *cell, now time.Time) turnWatch {
	v := turnWatch{cell: c, goroutine: w.goroutine.Load(), since: now}
	if c != nil {
		v.handled = c.mailbox.handled()
	}
	return v
}

// settled reports whether the message that the turn is handling has been reported.
func (v *turnWatch) settled() bool { return v.reported && v.cell.mailbox.handled() == v.handled }

// turnsFound are the turns that a look has found to go on.
type turnsFound struct {
	slow    []turnWatch
	running []*cell
}

// check adds a turn that was already running at the previous look.
func (f *turnsFound) check(v *turnWatch, now time.Time, limit time.Duration) {
	f.running = append(f.running, v.cell)
	if handled := v.cell.mailbox.handled(); handled != v.handled {
		v.handled, v.since, v.reported = handled, now, false
	} else if !v.reported && now.Sub(v.since) >= limit {
		v.reported = true
		f.slow = append(f.slow, *v)
	}
}

const (
	// looksPerLimit is how many times the monitor looks within the limit. With 8, a slow
	// turn is noticed at most a quarter of the limit late.
	looksPerLimit = 8
	// At most slowTurnsLogged slow turns are logged in each slowTurnsSuppressed.
	slowTurnsLogged     = 10
	slowTurnsSuppressed = time.Minute
	// A goroutine profile costs processor time for every goroutine of the process. The next
	// one waits for profilesApart, and for profileRest times as long as the last one took.
	profilesApart = 10 * time.Second
	profileRest   = 20
	// Each slow turn adds budgetPerTurn to the goroutines that the next profile may visit. So
	// the average cost of a slow turn has a bound, however many goroutines there are.
	budgetPerTurn = 25_000
)

// begin records the start of a turn on a goroutine without a queue.
func (d *watchdog) begin(w *worker, c *cell) {
	w.current.Store(c)
	d.follow(w)
}

// follow watches the turn of a worker without a queue, which may not have begun yet.
func (d *watchdog) follow(w *worker) {
	if d.limit <= 0 {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.inLane == nil {
		d.inLane = map[*worker]*turnWatch{}
	}
	v := w.watchOf(w.current.Load(), time.Now())
	d.inLane[w] = &v
	if d.p.monitor.parked.Load() {
		d.p.monitor.wakeUp() // never blocks
	}
}

// end records the end of a turn on a goroutine without a queue.
func (d *watchdog) end(w *worker) {
	w.current.Store(nil)
	if d.limit <= 0 {
		return
	}
	d.mu.Lock()
	delete(d.inLane, w)
	d.mu.Unlock()
}

// needed reports whether a turn is running that may become a slow one.
func (d *watchdog) needed() bool {
	if d.limit <= 0 {
		return false
	}
	for i, q := range d.p.queues {
		current, turn := q.running(), q.looks
		if v := &d.queues[i]; current != nil && !(v.cell == current && v.turn == turn && v.settled()) {
			return true
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, v := range d.inLane { //det:ok any one will do
		if !v.settled() {
			return true
		}
	}
	return false
}

// look reports the turns that have become slow. It does nothing if the last look was too
// recent.
func (d *watchdog) look() {
	if d.limit <= 0 {
		return
	}
	now := time.Now()
	if now.Sub(d.last) < d.limit/looksPerLimit {
		return
	}
	d.last = now
	var found turnsFound
	for i, q := range d.p.queues {
		current, turn := q.running(), q.looks
		v := &d.queues[i]
		if current == nil || v.cell != current || v.turn != turn {
			if v.reported {
				d.keepReported(v)
			}
			*v = q.owner.Load().watchOf(current, now)
			v.turn = turn
		} else if now.Sub(v.since) >= d.limit/looksPerLimit {
			found.check(v, now, d.limit)
		}
	}
	d.checkLanes(now, &found)
	for _, c := range found.running {
		c.requestCount()
	}
	if len(found.slow) > 0 {
		d.report(now, found.slow)
	}
}

// keepReported keeps a slow message from being reported again after its worker has lost its queue.
func (d *watchdog) keepReported(old *turnWatch) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, v := range d.inLane { //det:ok each is changed by itself
		if v.cell == old.cell && v.handled == old.handled {
			v.reported = true
		}
	}
}

// running returns the cell that the queue's owner is running, or nil.
func (q *queue) running() *cell {
	if !q.busy.Load() {
		return nil
	}
	return q.owner.Load().current.Load()
}

func (d *watchdog) checkLanes(now time.Time, found *turnsFound) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for w, v := range d.inLane { //det:ok sorted by the caller
		if current := w.current.Load(); current == nil || current != v.cell {
			*v = w.watchOf(current, now)
		} else if now.Sub(v.since) >= d.limit/looksPerLimit {
			found.check(v, now, d.limit)
		}
	}
	slices.SortFunc(found.slow, func(a, b turnWatch) int { return cmp.Or(a.since.Compare(b.since), cmp.Compare(a.cell.id, b.cell.id)) })
}

func (d *watchdog) report(now time.Time, slow []turnWatch) {
	profile := d.beginProfile(now, len(slow), runtime.NumGoroutine())
	if now.Sub(d.suppressedAt) >= slowTurnsSuppressed {
		d.suppressedAt, d.logged = now, 0
	}
	loud := min(len(slow), slowTurnsLogged-d.logged)
	d.logged += loud
	d.p.Go(func() { // the monitor must wait neither for the profile nor for a subscriber's mailbox
		var stacks turnStacks
		if profile {
			stacks = takeTurnStacks()
			d.endProfile(now)
		}
		for i, v := range slow {
			event := SlowTurn{Actor: PID{p: &v.cell.process}, For: now.Sub(v.since), Stack: stacks.of(v.goroutine)}
			sys := v.cell.sys
			if i < loud {
				sys.Log().Warn().Str("actor", v.cell.path()).Stringer("for", event.For).Str(logging.StackField, event.Stack).Msg("slow turn")
			}
			sys.Publish(event)
		}
	})
}

// beginProfile reports whether the caller may take a goroutine profile for some slow turns.
// If so, the caller must call endProfile afterwards.
func (d *watchdog) beginProfile(now time.Time, turns, goroutines int) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.budget = min(d.budget+turns*budgetPerTurn, goroutines)
	if d.profiling || now.Before(d.nextProfile) || d.budget < goroutines {
		return false
	}
	d.profiling, d.budget = true, 0
	return true
}

func (d *watchdog) endProfile(began time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.profiling, d.nextProfile = false, began.Add(max(profilesApart, profileRest*time.Since(began)))
}

// goroutineNumber returns the number of the current goroutine, as it appears in stacks.
func goroutineNumber() (n uint64) {
	var buf [32]byte
	text := buf[:runtime.Stack(buf[:], false)]
	for _, b := range bytes.TrimPrefix(text, []byte("goroutine ")) {
		if b < '0' || b > '9' {
			break
		}
		n = 10*n + uint64(b-'0')
	}
	return n
}

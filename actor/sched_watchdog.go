package actor

import (
	"bytes"
	"cmp"
	"reflect"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/internal/ops/logging"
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
	// MessageType is the Go type of the message, such as "shop.Order". It is empty if the actor was
	// slow outside a handler, for example in PreStart.
	MessageType string
	// For is how long the message had taken when it was noticed.
	For time.Duration
	// Stack is the stack of the actor's goroutine. It can be empty, because stacks are captured at
	// most once in ten seconds, and the turn may have ended by then. In a process with more than
	// 25,000 goroutines, stacks are captured only once per N slow turns, where N is the number of
	// goroutines divided by 25,000.
	Stack string
}

// watchdog detects handlers that run longer than Config.SlowTurn. It adds almost nothing to the
// cost of a turn: a worker only records its current cell, and the goroutine of the [workerMonitor]
// samples the workers periodically.
type watchdog struct {
	p     *workers
	limit time.Duration

	mu          sync.Mutex
	queueless   map[*worker]*turnWatch // running turns of the workers that own no run queue
	profiling   bool                   // whether a goroutine profile is being taken
	nextProfile time.Time              // earliest time for the next goroutine profile
	// budget is the number of goroutines that the next goroutine profile may visit. It grows with
	// each slow turn, and a profile is taken only once it reaches the number of goroutines in the
	// process.
	budget int

	// queues holds the watched turn of each run queue. Only the goroutine of the [workerMonitor]
	// accesses this field and those below.
	queues       []turnWatch
	last         time.Time // time of the last check for slow turns
	logged       int       // number of slow turns logged in the current rate-limit window
	suppressedAt time.Time
}

// turnWatch is the watchdog's record of a running turn that may turn out to be slow.
type turnWatch struct {
	cell      *cell
	turn      uint64
	goroutine uint64
	handled   uint64 // the cell's count of handled messages when timing began
	since     time.Time
	reported  bool
	message   reflect.Type // type of the slow message, or nil; set when the turn is reported
}

// watchOf returns a watchdog record for the turn of c on this worker, timed from now. c may be nil.
func (w *worker) watchOf(c *cell, now time.Time) turnWatch {
	v := turnWatch{cell: c, goroutine: w.goroutine.Load(), since: now}
	if c != nil {
		v.handled = c.mailbox.handled()
	}
	return v
}

// settled reports whether the turn's current message has already been reported as slow.
func (v *turnWatch) settled() bool { return v.reported && v.cell.mailbox.handled() == v.handled }

// turnsFound collects the results of one watchdog check: the turns that are still running since the
// previous check, and those among them that have become slow.
type turnsFound struct {
	slow    []turnWatch
	running []*cell
}

// check examines v, a turn that was already running at the previous check. If the actor has
// finished a message since, timing restarts. Otherwise the turn is added to f.slow once it has
// reached limit.
func (f *turnsFound) check(v *turnWatch, now time.Time, limit time.Duration) {
	f.running = append(f.running, v.cell)
	// The type is read before the count, so that an unchanged count shows that it is the slow message's.
	message := v.cell.messageType()
	if handled := v.cell.mailbox.handled(); handled != v.handled {
		v.handled, v.since, v.reported = handled, now, false
	} else if !v.reported && now.Sub(v.since) >= limit {
		v.reported, v.message = true, message
		f.slow = append(f.slow, *v)
	}
}

const (
	// checksPerLimit is how many times the watchdog checks the running turns per Config.SlowTurn
	// interval. With 8, a slow turn is noticed at most a quarter of that interval late.
	checksPerLimit = 8
	// At most slowTurnsLogged slow turns are logged in each slowTurnsSuppressed.
	slowTurnsLogged     = 10
	slowTurnsSuppressed = time.Minute
	// A goroutine profile costs processor time for every goroutine of the process. The interval
	// between two profiles is therefore at least profilesApart, and at least profileIntervalFactor
	// times the duration of the last profile.
	profilesApart         = 10 * time.Second
	profileIntervalFactor = 20
	// Each slow turn adds budgetPerTurn to the goroutines that the next profile may visit. So
	// the average cost of a slow turn has a bound, however many goroutines there are.
	budgetPerTurn = 25_000
)

// begin starts timing a turn of c on w, a worker that owns no run queue, so that the turn is
// reported if it is slow.
func (d *watchdog) begin(w *worker, c *cell) {
	w.current.Store(c)
	d.follow(w)
}

// follow makes the watchdog track w, a worker that owns no run queue or is about to lose it. The
// worker's turn needn't have begun yet.
func (d *watchdog) follow(w *worker) {
	if d.limit <= 0 {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.queueless == nil {
		d.queueless = map[*worker]*turnWatch{}
	}
	v := w.watchOf(w.current.Load(), time.Now())
	d.queueless[w] = &v
	d.p.workerMonitor.wakeUp() // never blocks
}

// end stops timing the turn of w, a worker that owns no run queue.
func (d *watchdog) end(w *worker) {
	w.current.Store(nil)
	if d.limit <= 0 {
		return
	}
	d.mu.Lock()
	delete(d.queueless, w)
	d.mu.Unlock()
}

// needed reports whether the watchdog must check again, because a turn may become a slow one. It must
// also discard the record of a turn that has ended, or it could mistake the actor's next turn for it.
func (d *watchdog) needed() bool {
	if d.limit <= 0 {
		return false
	}
	for i, q := range d.p.queues {
		current, v := q.running(), &d.queues[i]
		idle := !q.busy.Load() && v.cell == nil // a busy worker may be about to begin a turn
		reported := current != nil && v.cell == current && v.turn == q.checks && v.settled()
		if !idle && !reported {
			return true
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, v := range d.queueless { //det:ok any one will do
		if !v.settled() {
			return true
		}
	}
	return false
}

// untilCheck returns the time from now until the next check for slow turns is due.
func (d *watchdog) untilCheck(now time.Time) time.Duration {
	return d.limit/checksPerLimit - now.Sub(d.last)
}

// check reports the turns that have become slow. It does nothing if the previous check was too
// recent.
func (d *watchdog) check() {
	if d.limit <= 0 {
		return
	}
	now := time.Now()
	if d.untilCheck(now) > 0 {
		return
	}
	d.last = now
	var found turnsFound
	for i, q := range d.p.queues {
		current, turn := q.running(), q.checks
		v := &d.queues[i]
		if current == nil || v.cell != current || v.turn != turn {
			if v.reported {
				d.keepReported(v)
			}
			*v = q.owner.Load().watchOf(current, now)
			v.turn = turn
		} else if now.Sub(v.since) >= d.limit/checksPerLimit {
			found.check(v, now, d.limit)
		}
	}
	d.checkQueueless(now, &found)
	for _, c := range found.running {
		c.requestCount()
	}
	if len(found.slow) > 0 {
		d.report(now, found.slow)
	}
}

// keepReported prevents a second report of the slow message in old. When a blocked worker's run
// queue is handed to another worker, the watchdog tracks the turn in a new record, and keepReported
// marks that record as already reported.
func (d *watchdog) keepReported(old *turnWatch) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, v := range d.queueless { //det:ok each is changed by itself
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

func (d *watchdog) checkQueueless(now time.Time, found *turnsFound) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for w, v := range d.queueless { //det:ok sorted by the caller
		if current := w.current.Load(); current == nil || current != v.cell {
			*v = w.watchOf(current, now)
		} else if now.Sub(v.since) >= d.limit/checksPerLimit {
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
	d.p.Go(func() { // the worker monitor must not wait for the profile or for a subscriber
		var stacks turnStacks
		if profile {
			stacks = takeTurnStacks()
			d.endProfile(now)
		}
		for i, v := range slow {
			event := SlowTurn{Actor: PID{p: &v.cell.process}, For: now.Sub(v.since), Stack: stacks.of(v.goroutine)}
			if v.message != nil {
				event.MessageType = v.message.String()
			}
			sys := v.cell.sys
			if i < loud {
				sys.Log().Warn().Str("actor", v.cell.path()).Str("type", event.MessageType).Stringer("for", event.For).
					Str(logging.StackField, event.Stack).Msg("slow turn")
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
	d.profiling, d.nextProfile = false, began.Add(max(profilesApart, profileIntervalFactor*time.Since(began)))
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

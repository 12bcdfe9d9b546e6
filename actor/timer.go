package actor

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/wire"
)

// Schedule specifies when a timer started by [Context.Schedule] ticks. [Context.After] and
// [Context.Every] are short forms.
type Schedule struct {
	// Key names the timer. Starting another timer with an equal key cancels this one. nil
	// means no name.
	Key any
	// First is the time until the first tick. If Every is set, the default is Every.
	First time.Duration
	// Every is the time between ticks, at least a millisecond. 0 means a single tick.
	Every time.Duration
	// FixedRate makes the timer tick at fixed times: First, and then every multiple of
	// Every after it. Missed ticks are delivered at once, one after another. Without
	// FixedRate, the next tick comes Every after Receive has returned from the previous
	// one, and missed ticks are not made up for.
	FixedRate bool
	// Propagate makes every tick carry the [Trace] and the [Metadata] of the message that is being
	// handled, even if the timer repeats. The timer doesn't count towards the limit of eight
	// chained timers, after which both are normally dropped; see [Context.Schedule]. Set Propagate
	// for the retries or steps of one request. Default false.
	Propagate bool
}

// Schedule starts a timer that sends msg to the actor itself at the times that s specifies. The
// timer runs until it is cancelled with [TimerHandle.Cancel], or the actor stops or restarts. After
// that the actor receives none of its ticks, not even those already in the mailbox or the stash.
//
// The tick of a one-shot timer carries the [Trace] and the [Metadata] of the current message. So
// that an endless chain of timers isn't attributed to the request that started it, both are dropped
// after they have passed through eight timers on a node, even if other messages came between those
// timers. [Context.SetTrace] and [WithTrace] reset this count for the trace, and [WithMetadata]
// resets it for both.
//
// The ticks of a repeating timer, and ticks beyond that limit, carry neither unless
// [Schedule].Propagate is set or msg is wrapped by [WithTrace].
func (c *Context) Schedule(s Schedule, msg any) TimerHandle {
	c.onTurn()
	if s.Every > 0 {
		s.Every = max(s.Every, time.Millisecond)
		if s.First <= 0 {
			s.First = s.Every
		}
	}
	return c.cell.startTimer(s, msg)
}

// After sends msg to the actor itself after d; see [Context.Schedule].
func (c *Context) After(d time.Duration, msg any) TimerHandle {
	c.onTurn()
	return c.cell.startTimer(Schedule{First: d}, msg)
}

// Every sends msg to the actor itself after d, and then again d after each time that the
// actor has finished handling it. This fixed delay guarantees a slow actor a pause. For a
// fixed rate, see [Context.AtFixedRate]; for details, [Context.Schedule].
func (c *Context) Every(d time.Duration, msg any) TimerHandle {
	return c.Schedule(Schedule{Every: max(d, time.Millisecond)}, msg)
}

// AtFixedRate sends msg to the actor itself every d, no matter how long handling it
// takes. Missed ticks are delivered at once, one after another; see [Context.Schedule].
func (c *Context) AtFixedRate(d time.Duration, msg any) TimerHandle {
	return c.Schedule(Schedule{Every: max(d, time.Millisecond), FixedRate: true}, msg)
}

// AtFixedRateKey is [Context.AtFixedRate] with a name for the timer.
func (c *Context) AtFixedRateKey(key any, d time.Duration, msg any) TimerHandle {
	return c.Schedule(Schedule{Key: key, Every: max(d, time.Millisecond), FixedRate: true}, msg)
}

// AfterKey is [Context.After] with a name for the timer. Starting another timer with the
// same key cancels this one.
func (c *Context) AfterKey(key any, d time.Duration, msg any) TimerHandle {
	c.onTurn()
	return c.cell.startTimer(Schedule{Key: key, First: d}, msg)
}

// EveryKey is [Context.Every] with a name for the timer.
func (c *Context) EveryKey(key any, d time.Duration, msg any) TimerHandle {
	return c.Schedule(Schedule{Key: key, Every: max(d, time.Millisecond)}, msg)
}

// CancelKey cancels the timer with the key and reports whether there was one.
func (c *Context) CancelKey(key any) bool {
	c.onTurn()
	if c.cell.x == nil {
		return false
	}
	if t, ok := c.cell.x.origin.(*timer); ok && key != nil && t.key == key {
		t.cancelled = true // the handler may still stash its tick
	}
	t := c.cell.x.timers.byKey[key]
	return t != nil && TimerHandle{t}.Cancel()
}

// HasTimer reports whether a timer with the key is pending.
func (c *Context) HasTimer(key any) bool {
	c.onTurn()
	return c.cell.x != nil && c.cell.x.timers.byKey[key] != nil
}

// CancelTimers cancels all timers of the actor.
func (c *Context) CancelTimers() {
	c.onTurn()
	if c.cell.x != nil {
		if t, ok := c.cell.x.origin.(*timer); ok {
			t.cancelled = true // the handler may still stash its tick
		}
		c.cell.x.timers.cancelAll()
	}
}

type timers struct {
	live    map[*timer]struct{}
	byKey   map[any]*timer
	started uint32
	handled *timer // fixed-delay timer to rearm when the current handler returns, or nil
}

// rearm schedules the next tick of the timer whose tick has just been handled.
func (ts *timers) rearm() {
	t := ts.handled
	ts.handled = nil
	if t != nil && !t.finished {
		t.arm(t.every)
	}
}

// timer sends messages from an actor to itself, once or repeatedly. Only the actor's turn modifies
// its fields. The clock's callback merely puts the timer into the mailbox.
type timer struct {
	cell    *cell
	key     any
	msg     any
	carried wire.Carried
	every   time.Duration
	due     time.Time // time of the next tick of a fixed-rate timer; otherwise zero
	call    Timer
	series  *timerSeries // nil unless the timer has been limited by a stop; see cell_ticks.go
	// number is the sequence number among the timers that the actor has started. It only gives them
	// a repeatable order, so it may wrap around.
	number   uint32
	finished bool // whether the timer will produce no more ticks
	// cancelled is set once the timer has been cancelled. Its stashed ticks must then not be
	// delivered.
	cancelled bool
	stashed   bool // whether a tick of this timer may be in the stash
}

// TimerHandle cancels a timer of [Context.Schedule] and its short forms.
type TimerHandle struct{ t *timer }

// Cancel cancels the timer: its message is no longer received, even if it is already in
// the mailbox or the stash. It reports whether the timer was still active. Call it only on the actor's
// own turn. The zero handle cancels nothing.
func (h TimerHandle) Cancel() bool {
	if h.t == nil {
		return false
	}
	if h.t.finished {
		h.t.cancelled = true // the handler of its only tick may still stash that tick
		return false
	}
	h.t.cell.x.timers.cancel(h.t)
	return true
}

func (c *cell) startTimer(s Schedule, msg any) TimerHandle {
	ts := &c.extras().timers
	if s.Key != nil {
		if old := ts.byKey[s.Key]; old != nil {
			ts.cancel(old)
		}
	}
	if ts.live == nil {
		ts.live = map[*timer]struct{}{}
		ts.byKey = map[any]*timer{}
	}
	ts.started++
	msg, carried := wire.Split(s.inherit(c.x.carried).On(msg))
	t := &timer{cell: c, number: ts.started, key: s.Key, msg: msg, carried: carried, every: s.Every}
	if c.x.drain != nil {
		t.series = c.seriesFor(msg)
	}
	if s.FixedRate {
		t.due = c.sys.clock.Now().Add(s.First)
	}
	ts.add(t)
	t.arm(s.First)
	if c.sys.observer != nil {
		c.sys.act(activity{Kind: handle.ActivityTimerSet, Actor: PID{p: &c.process}, Message: msg, Schedule: s})
	}
	return TimerHandle{t}
}

// maxTimersInARow limits how many chained one-shot timers inherit a trace and metadata, unless
// Schedule.Propagate is set.
const maxTimersInARow = 8

// inherit returns the trace and metadata for the ticks of a new timer. c holds the trace and
// metadata of the current message.
func (s Schedule) inherit(c wire.Carried) wire.Carried {
	switch {
	case s.Propagate:
		return c
	case s.Every != 0 || c.IsZero():
		return wire.Carried{}
	}
	if c.Timers.Trace < maxTimersInARow {
		c.Timers.Trace++
	} else {
		c.Trace = ""
	}
	if c.Timers.Metadata < maxTimersInARow {
		c.Timers.Metadata++
	} else {
		c.Metadata = ""
	}
	return c
}

func (t *timer) arm(d time.Duration) {
	sys := t.cell.sys
	deliver := func() { t.cell.deliverSelf(envelope{msg: t, from: &t.cell.process}) }
	if o := sys.observer; o != nil && o.Tick != nil {
		t.call = o.Tick(t.msg, d, deliver)
		if t.call != nil {
			return
		}
	}
	t.call = sys.clock.AfterFunc(d, deliver)
}

// tick is called when the timer's message reaches the head of the mailbox. It returns the
// message for the actor, or false if the timer was cancelled.
func (t *timer) tick(c *cell) (envelope, bool) {
	if t.finished {
		return envelope{}, false
	}
	switch {
	case t.every <= 0:
		c.x.timers.forget(t)
	case t.due.IsZero():
		c.x.timers.handled = t // rearm schedules the next tick after the handler returns
	default:
		t.due = t.due.Add(t.every)
		t.arm(max(t.due.Sub(c.sys.clock.Now()), 0))
	}
	c.x.origin, c.x.carried = t, t.carried
	return envelope{msg: t.msg, from: &c.process}, true
}

// restore implements origin. A one-shot timer becomes pending again while its tick is in the stash,
// so that it can still be cancelled.
func (t *timer) restore(c *cell) bool {
	switch ts := &c.x.timers; {
	case t.every > 0 || t.cancelled || !t.finished:
	case t.key != nil && ts.byKey[t.key] != nil:
		t.cancelled = true // the handler has started another timer with the same key
	default:
		t.finished = false
		ts.add(t)
	}
	t.stashed = true
	return !t.cancelled
}

func (t *timer) consume(c *cell) bool {
	if t.every <= 0 {
		c.x.timers.forget(t)
	}
	return !t.cancelled
}

func (ts *timers) add(t *timer) {
	ts.live[t] = struct{}{}
	if t.key != nil {
		ts.byKey[t.key] = t
	}
}

func (ts *timers) cancel(t *timer) {
	t.cancelled = true
	ts.forget(t)
	if t.stashed {
		t.cell.purgeStash(func(o origin) bool { return o == t })
	}
	if c := t.cell; c.sys.observer != nil {
		s := Schedule{Key: t.key, Every: t.every, FixedRate: !t.due.IsZero()}
		c.sys.act(activity{Kind: handle.ActivityTimerCancelled, Actor: PID{p: &c.process}, Message: t.msg, Schedule: s})
	}
	t.call.Stop()
}

func (ts *timers) forget(t *timer) {
	t.finished = true
	delete(ts.live, t)
	if t.key != nil && ts.byKey[t.key] == t {
		delete(ts.byKey, t.key)
	}
}

func (ts *timers) cancelAll() {
	all := make([]*timer, 0, len(ts.live))
	for t := range ts.live { //det:ok sorted below
		all = append(all, t)
	}
	// Map order is random. Cancel in the order of creation, so that observers see a repeatable
	// sequence.
	slices.SortFunc(all, func(a, b *timer) int { return cmp.Compare(a.number, b.number) })
	for _, t := range all {
		ts.cancel(t)
	}
}

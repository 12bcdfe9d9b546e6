package actor

import (
	"reflect"

	"github.com/troupe-go/troupe/internal/actors/lifecycle"
)

// This file decides what a stopping actor does about the work that its timers and watches start.
//
// Most actors ignore such work: they stop without its callbacks, because a timer could otherwise
// delay the stop forever. That is wrong for an actor that passes a warm state to a successor. The
// state may record which calls are open, and the successor would wait for them in vain. Such an
// actor therefore waits for all its calls, and limits its timers instead:
//
//   - Each timer may start work once more after the stop has begun, so that it can flush a last
//     batch. The timer is then spent.
//   - The ticks of a spent timer are held back, unless the actor may need them in order to finish;
//     see needsTicks.
//   - Timers that start no work, such as timeouts, keep ticking, because open work may depend on
//     them. A Terminated is never held back.

// tickLimit is the part of [draining] that limits the timers of an actor with a warm state.
type tickLimit struct {
	// held lists the ticks that were taken from the mailbox but not handled. A timer is armed again
	// only when its tick is handled, so each timer has at most one.
	held []envelope
	// delayed is set once a timer or a watch has started work that the stop waits for.
	delayed bool
	// idleSpent is set once a ReceiveTimeout has started such work.
	idleSpent bool
}

// timerSeries is shared by timers that count as one during a stop. An actor that repeats a tick by
// setting a new timer each time would otherwise never have a spent timer.
type timerSeries struct {
	// spentIn is the stop during which a tick has started work, or nil. It isn't a boolean because a
	// move can be called off, and the timer is entitled to another tick in the next one.
	spentIn *draining
}

// timerRule returns how the actor's stop treats the work that timers and watches start now. It
// returns lifecycle.LimitTimerWork only for an actor that passes a warm state on.
func (c *cell) timerRule() lifecycle.TimerRule {
	if c.x == nil || c.x.drain == nil {
		return lifecycle.AwaitTimerWork
	}
	if c.x.drain.timerRule == lifecycle.LimitTimerWork && !c.passesState() {
		return lifecycle.IgnoreTimerWork
	}
	return c.x.drain.timerRule
}

// passesState reports whether a warm state would move to a successor if the actor stopped now.
func (c *cell) passesState() bool {
	host := hostOf(c.actor)
	return host != nil && !c.x.done && host.PassesState()
}

// spendOrigin is called when the handler of a tick or a Terminated, or one of its callbacks, starts
// work that a stop must wait for. If the actor's timers are limited, it marks the timer as spent.
func (c *cell) spendOrigin() {
	if c.timerRule() != lifecycle.LimitTimerWork {
		return
	}
	d := c.x.drain
	d.ticks.delayed = true
	switch origin := c.x.origin.(type) {
	case *timer:
		origin.ensureSeries().spentIn = d
	case *idleTick:
		d.ticks.idleSpent = true
	}
}

// seriesFor returns the series that a new timer with the message msg continues, or nil. A timer
// continues the one whose tick is being handled if their messages have the same type. The timeout
// that a tick sets for its own work has another type, and so isn't held back with that tick.
func (c *cell) seriesFor(msg any) *timerSeries {
	current, isTick := c.x.origin.(*timer)
	if !isTick || reflect.TypeOf(msg) != reflect.TypeOf(current.msg) || c.timerRule() != lifecycle.LimitTimerWork {
		return nil
	}
	return current.ensureSeries()
}

func (t *timer) ensureSeries() *timerSeries {
	if t.series == nil {
		t.series = &timerSeries{}
	}
	return t.series
}

// holdsTick holds back env, the mailbox entry of a timer or of the receive timeout, if that timer
// is spent. It reports whether it has done so. c.x.drain must not be nil.
func (c *cell) holdsTick(env envelope) bool {
	d := c.x.drain
	var spent bool
	switch m := env.msg.(type) {
	case *timer:
		spent = !m.finished && m.series != nil && m.series.spentIn == d
	case *idleTick:
		spent = m == c.x.idle.current && d.ticks.idleSpent
	}
	if !spent || c.needsTicks() {
		return false
	}
	d.ticks.held = append(d.ticks.held, env)
	return true
}

// needsTicks reports whether a stopping actor must receive the ticks of its spent timers. Work that
// a request has started may be waiting for a tick, for example to be flushed. So may a stash, or an
// owed answer for which a move waits. For those two, the ticks return only when no call is open, which
// gives the host a moment at which it can stop the actor.
func (c *cell) needsTicks() bool {
	switch {
	case c.x.drain.repeat.IsCancelled() || c.timerRule() != lifecycle.LimitTimerWork:
		return true
	case c.accepted.isOpen():
		return c.accepted.has(requestWork)
	}
	return c.hasAcceptedWork() || c.isMoving() && c.hasLentAsks()
}

// releaseTicks returns the held ticks to the mailbox. c.x.drain must not be nil.
func (c *cell) releaseTicks() {
	for _, env := range c.x.drain.ticks.held {
		c.deliverSelf(env)
	}
	c.x.drain.ticks.held = nil
}

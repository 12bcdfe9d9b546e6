package troupetest

import (
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
)

const (
	// postponeAfter is how long a node has to be idle before its polls are postponed.
	postponeAfter = 2 * time.Minute
	// idlePollRatio determines the polling interval of an idle node, which is its idle time so far
	// divided by idlePollRatio. Work that only a poll discovers is thus delayed by at most a tenth of
	// the idle time, and the number of polls grows only logarithmically.
	idlePollRatio = 10
)

// pollDelayer implements [Config.SkipIdlePolls]: it postpones Troupe's internal polling timers
// while the node is idle. About a hundred of them fire each second, which makes a virtual day slow
// to run, and a single node with in-memory stores doesn't need them.
type pollDelayer struct {
	mu        sync.Mutex
	active    time.Time // when the node last did anything but poll
	postponed map[*postponedTick]bool
}

func newPollDelayer() *pollDelayer {
	return &pollDelayer{active: time.Now(), postponed: map[*postponedTick]bool{}}
}

func (d *pollDelayer) observer() *access.Observer {
	return &access.Observer{Tick: d.postpone, Activity: func(a access.Activity) {
		if a.Kind == handle.ActivityFailed || a.Kind == handle.ActivityHandled && classifyMessage(a.Message) == work {
			d.wake()
		}
	}}
}

// messageClass classifies a message by whether it is real work, or only part of an idle node's polling.
type messageClass int

const (
	work messageClass = iota // a message that counts as activity, and ends the idle period
	poll                     // a tick that looks for work, and may be postponed
	echo                     // a message caused by polling; doesn't count as activity
)

// classifyMessage classifies msg as real work, a poll, or a by-product of a poll. Troupe's private
// messages declare their class with a marker method, which, unlike an embedded field, changes
// neither their encoding nor their printed form. Unmarked types count as work, so a poll that lacks
// the method makes tests slow, but not incorrect.
func classifyMessage(msg any) messageClass {
	switch msg.(type) {
	case interface{ MarkIdlePoll() }:
		return poll
	case interface{ MarkPollEcho() }, actor.Identify:
		return echo
	}
	return work
}

// postpone is the observer's Tick callback. If the node is idle and msg is a poll, it schedules
// tick for later than the requested delay wait, and returns the timer. Otherwise it returns nil,
// and the system schedules the tick normally.
func (d *pollDelayer) postpone(msg any, wait time.Duration, tick func()) actor.Timer {
	d.mu.Lock()
	defer d.mu.Unlock()
	idle := time.Since(d.active)
	if idle < postponeAfter || classifyMessage(msg) != poll {
		return nil
	}
	later := idle / idlePollRatio
	if m, ok := msg.(interface{ NeededBy() time.Time }); ok && !m.NeededBy().IsZero() {
		later = min(later, time.Until(m.NeededBy()))
	}
	if later <= wait {
		return nil
	}
	t := &postponedTick{pollDelayer: d, due: time.Now().Add(wait)}
	t.timer = time.AfterFunc(later, func() {
		t.Stop()
		tick()
	})
	d.postponed[t] = true
	return t
}

// wake ends the node's idle period, and reschedules all postponed polls for their original due
// times.
func (d *pollDelayer) wake() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.active = time.Now()
	for t := range d.postponed { //det:ok timers have no order
		if t.timer.Stop() {
			t.timer.Reset(time.Until(t.due))
		}
	}
	clear(d.postponed)
}

// postponedTick is the timer of a postponed poll. It remembers the original due time, which is
// restored when the node becomes active.
type postponedTick struct {
	pollDelayer *pollDelayer
	due         time.Time
	timer       *time.Timer
}

// Stop implements [actor.Timer].
func (t *postponedTick) Stop() bool {
	t.pollDelayer.mu.Lock()
	defer t.pollDelayer.mu.Unlock()
	delete(t.pollDelayer.postponed, t)
	return t.timer.Stop()
}

package actor

import (
	"context"
	"fmt"
	"iter"
	"runtime/pprof"
	"strings"
	"time"
)

// ActorInfo holds the statistics of an actor that can be read without interrupting it. The numbers
// may be out of date when the caller reads them.
type ActorInfo struct {
	Ref  PID
	Path string
	// Depth is the number of ancestors, not counting the root.
	Depth int
	// Waiting is the number of messages in the mailbox.
	Waiting int
	// Busy reports whether a turn of the actor is running or scheduled.
	Busy bool
	// Oldest is how long the oldest message has been waiting. It is zero without
	// Config.MessageAges.
	Oldest time.Duration
	// Processed is the number of messages handled. During a long turn it lags by up to a quarter of
	// Config.SlowTurn.
	Processed uint64
	// Restarts is the number of times that the actor was restarted.
	Restarts int
}

// Tree yields the system's actors: parents before their children, and siblings in the
// order they were spawned. It doesn't disturb the actors, and holds a lock only while it
// lists the children of one of them.
func (s *System) Tree() iter.Seq[ActorInfo] {
	return func(yield func(ActorInfo) bool) {
		for _, top := range s.root.children().all() {
			if !top.visit(0, yield) {
				return
			}
		}
	}
}

// Info returns the [ActorInfo] of the actor pid, as [System.Tree] would. ok is false if pid isn't
// an actor of this system.
func (s *System) Info(pid PID) (info ActorInfo, ok bool) {
	if pid.p == nil {
		return ActorInfo{}, false
	}
	c, ok := withoutStandIn(pid.p.t).(*cell)
	if !ok || c.sys != s {
		return ActorInfo{}, false
	}
	return c.info(strings.Count(c.path(), "/") - 1), true
}

func (c *cell) visit(depth int, yield func(ActorInfo) bool) bool {
	if !yield(c.info(depth)) {
		return false
	}
	for _, child := range c.children().all() {
		if !child.visit(depth+1, yield) {
			return false
		}
	}
	return true
}

func (c *cell) info(depth int) ActorInfo {
	i := ActorInfo{
		Ref: PID{p: &c.process}, Path: c.path(), Depth: depth,
		Waiting: c.mailbox.length() + c.sharedBacklog(), Busy: c.mailbox.busy(),
		Processed: c.mailbox.handled(), Restarts: int(c.restarts.Load()),
	}
	i.Oldest, _ = c.oldest(c.sys.clock.Now())
	return i
}

// Inspector is implemented by actors that expose some of their state to [Inspect].
type Inspector interface {
	// Inspect returns the state to expose. It runs on the actor's turn, and the actor must not
	// modify the result afterwards.
	Inspect() any
}

// Inspection holds the details about an actor that [Inspect] returns.
type Inspection struct {
	ActorInfo
	// Type is the Go type of the actor; empty while it is being restarted.
	Type string
	// Stashed is the number of messages in the actor's stash, and Timers is the number of its
	// pending timers. Watching counts the actors that it watches, and Watchers counts those that
	// watch it.
	Stashed, Timers, Watching, Watchers int
	// Behaviours is the number of message handlers that the actor has stacked with [Context.Become]
	// and [Context.BecomeStacked]. It is 0 while the actor uses its Receive method.
	Behaviours int
	// State is the result of the actor's Inspect method, if it is an [Inspector].
	State any
}

type inspection struct {
	over Latch
	got  *Inspection
	err  error
}

// Inspect returns details about an actor of this system, including the state that the actor exposes
// if it is an [Inspector]. The actor answers before its next message. Inspect waits like an [Ask],
// and returns [ErrStopped] if the actor has stopped. If the actor's Inspect method panics, Inspect
// returns the panic as an error and the actor keeps running.
func Inspect(ctx context.Context, who Addressable) (Inspection, error) {
	p := who.PID().p
	if p == nil {
		return Inspection{}, fmt.Errorf("inspect: %w", ErrNoRecipient)
	}
	t := p.t
	if byPath, ok := t.(*pathTarget); ok {
		t = byPath.find()
	}
	c, ok := t.(*cell)
	switch own, inTurn := turnOf(ctx); {
	case !ok:
		return Inspection{}, fmt.Errorf("inspect %v: %w: it is not an actor of this system", who.PID(), ErrStopped)
	case inTurn && own.cell == c:
		q := &inspection{}
		q.run(c)
		return *q.got, q.err
	}
	wait, err := c.sys.askWait(ctx, c.sys.clock.Now())
	if err != nil {
		return Inspection{}, fmt.Errorf("inspect %v: %w", who.PID(), err)
	}
	q, over := &inspection{}, &Latch{}
	q.over.Notify(func() { over.Open() })
	c.signal(signal{kind: signalInspect, then: &continuation{msg: q}})
	defer c.sys.clock.AfterFunc(wait, func() { over.Open() }).Stop()
	c.sys.waitIn(ctx, over, func() { over.Open() })
	switch {
	case !q.over.IsOpen() && ctx.Err() != nil:
		return Inspection{}, fmt.Errorf("inspect %v: %w", who.PID(), contextError(ctx, wait))
	case !q.over.IsOpen():
		return Inspection{}, fmt.Errorf("inspect %v: %w", who.PID(), timedOut(wait))
	case q.got == nil:
		return Inspection{}, fmt.Errorf("inspect %v: %w", who.PID(), ErrStopped)
	}
	return *q.got, q.err
}

// run collects the details of c and wakes the caller of [Inspect]. It must be called on c's turn.
func (q *inspection) run(c *cell) {
	got := &Inspection{ActorInfo: c.info(depthOf(c))}
	if c.actor != nil {
		inside := innermost(c.actor)
		got.Type = typeName(inside)
		if i, ok := inside.(Inspector); ok {
			got.State, q.err = contained(func() (any, error) { return i.Inspect(), nil })
		}
	}
	if x := c.x; x != nil {
		got.Stashed, got.Timers = len(x.stash), len(x.timers.live)
		got.Watchers = x.watchers.len()
		got.Behaviours = len(x.receive)
	}
	got.Watching = c.watches()
	if c.parentWatch.isWatched() {
		got.Watchers++
	}
	q.got = got
	q.over.Open()
}

func depthOf(c *cell) int {
	n := -1
	for p := c.parent; p != nil; p = p.parent {
		n++
	}
	return n
}

// profiled sets a pprof label with the actor's type on the current goroutine. The returned function
// removes the label.
func (c *cell) profiled() func() {
	c.mark()
	labels := c.worker.baseLabels() // after the turn, the cell may have another worker
	return func() { pprof.SetGoroutineLabels(labels) }
}

func (c *cell) mark() {
	if c.actor != nil {
		pprof.SetGoroutineLabels(pprof.WithLabels(c.worker.baseLabels(), pprof.Labels("actor", typeName(innermost(c.actor)))))
	}
}

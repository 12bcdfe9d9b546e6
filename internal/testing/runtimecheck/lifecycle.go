package runtimecheck

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
)

// LifecycleChecker checks what the runtime guarantees about the life of an actor:
//
//   - It handles one message at a time, the first after PreStart, none after PostStop.
//   - PostStop runs once, after the PostStop of all children.
//   - A name can be used again only when the actor that had it has stopped.
//   - A watcher gets one Terminated, after the actor has stopped.
//
// Every system of testkit.New has a checker. To check another system, pass
// [LifecycleChecker.Observer] to access.Observe. To check a single actor, wrap its factory with
// [LifecycleChecker.Actor], which sees neither watches nor the messages that a behaviour of
// Become handles. The zero value is ready. It is safe for concurrent use.
type LifecycleChecker struct {
	mu         sync.Mutex
	lives      map[actor.PID]*life
	byPath     map[string]*life // the latest actor at each path
	watches    map[watchPair]bool
	violations []string
}

type watchPair struct{ watcher, watched actor.PID }

type stage uint8

const (
	notStarted stage = iota
	starting         // PreStart is running
	alive
	replaced // PreRestart was called; the next PreStart hasn't been
	failed   // PreStart has failed; a restart may follow
	ended    // PostStop has been called
)

var stageNames = [...]string{"unborn", "starting", "alive", "replaced", "failed to start", "ended"}

func (s stage) String() string { return stageNames[s] }

// moment is a lifecycle event of an actor: the call or return of a hook, or the handling of a
// message.
type moment uint8

const (
	begins moment = iota
	began
	beginFailed
	handles
	restarts
	ends
)

var momentNames = [...]string{"PreStart", "end of PreStart", "failure of PreStart", "a message", "PreRestart", "PostStop"}

func (m moment) String() string { return momentNames[m] }

// next returns the stage that an actor in stage s enters at the lifecycle event m. The boolean is
// false if m is illegal in stage s.
func (s stage) next(m moment) (stage, bool) {
	switch {
	case m == begins && (s == notStarted || s == replaced || s == failed):
		return starting, true
	case m == began && s == starting:
		return alive, true
	case m == beginFailed && s == starting:
		return failed, true
	case m == handles && s == alive:
		return alive, true
	case m == restarts && s == alive:
		return replaced, true
	case m == ends && s == alive:
		return ended, true
	}
	return s, false
}

// life is the lifecycle state that a [LifecycleChecker] tracks for one actor.
type life struct {
	pid      actor.PID
	path     string
	stage    stage
	busy     bool
	parent   *life // nearest ancestor that the checker also tracks
	children map[*life]struct{}
}

// lives reports whether the actor is starting or running.
func (v *life) lives() bool { return v.stage == alive || v.stage == starting }

// Actor wraps factory, so that l checks the lifecycle of every actor that it creates.
func (l *LifecycleChecker) Actor(factory func() actor.Actor) func() actor.Actor {
	return func() actor.Actor {
		a := factory()
		if a == nil {
			return nil
		}
		return &checked{checker: l, actor: a}
	}
}

// Check fails the test if the checker has seen an actor violate the lifecycle guarantees that
// [LifecycleChecker] lists.
func (l *LifecycleChecker) Check(t testing.TB) {
	t.Helper()
	if violations := l.Violations(); len(violations) > 0 {
		t.Fatalf("actors broke the order of their life:\n  %s", strings.Join(violations, "\n  "))
	}
}

// Violations returns a description of each lifecycle violation found so far, oldest first.
func (l *LifecycleChecker) Violations() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.violations)
}

func (l *LifecycleChecker) violation(format string, args ...any) {
	l.violations = append(l.violations, fmt.Sprintf(format, args...))
}

func (l *LifecycleChecker) happens(ctx *actor.Context, m moment) {
	self := ctx.Self()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lives == nil {
		l.lives = map[actor.PID]*life{}
	}
	v := l.lives[self]
	if v == nil {
		v = l.birth(self)
	}
	to, ok := v.stage.next(m)
	if !ok {
		l.violation("%v: %v comes to an actor that is %v", self, m, v.stage)
		return
	}
	if m == ends || m == begins { // not at PreRestart, when the children still run
		l.childrenHaveEnded(v, m)
	}
	v.stage = to
	if m == ends && v.parent != nil {
		delete(v.parent.children, v)
	}
}

func (l *LifecycleChecker) birth(self actor.PID) *life {
	v := &life{pid: self, path: self.Path()}
	l.lives[self] = v
	if l.byPath == nil {
		l.byPath = map[string]*life{}
	}
	if old := l.byPath[v.path]; old != nil && old.lives() {
		l.violation("%v begins while %v is %v", self, old.pid, old.stage)
	}
	l.byPath[v.path] = v
	for up := path.Dir(v.path); up != "/" && up != "."; up = path.Dir(up) {
		if parent := l.byPath[up]; parent != nil {
			v.parent = parent
			if parent.children == nil {
				parent.children = map[*life]struct{}{}
			}
			parent.children[v] = struct{}{}
			break
		}
	}
	return v
}

// childrenHaveEnded records a violation for each child of v that is still running at the lifecycle
// event m. The caller holds l.mu.
func (l *LifecycleChecker) childrenHaveEnded(v *life, m moment) {
	var left []actor.PID
	for child := range v.children { //det:ok sorted below
		if child.lives() {
			left = append(left, child.pid)
		}
	}
	slices.SortFunc(left, bySpawnOrder)
	for _, child := range left {
		l.violation("%v of %v comes before the end of its descendant %v", m, v.pid, child)
	}
}

// Observer returns the observer that applies the checker to every actor of a system.
func (l *LifecycleChecker) Observer() *access.Observer {
	return &access.Observer{
		Spawn: func(_, _ actor.PID, _ actor.Supervise, factory func() actor.Actor) func() actor.Actor {
			return l.Actor(factory)
		},
		Activity: l.act,
	}
}

// act is the observer's Activity callback. It checks the events that a wrapper around the actor
// can't see, such as watches and messages handled by a behaviour set with Become.
func (l *LifecycleChecker) act(a access.Activity) {
	l.mu.Lock()
	defer l.mu.Unlock()
	pair := watchPair{a.Actor, a.Other}
	switch a.Kind {
	case handle.ActivityWatched:
		if l.watches == nil {
			l.watches = map[watchPair]bool{}
		}
		l.watches[pair] = true
	case handle.ActivityUnwatched:
		delete(l.watches, pair)
	case handle.ActivityFailed: // PreStart may have called ctx.Fail and returned nil
		if v := l.lives[a.Actor]; v != nil && v.stage == alive && a.Own {
			v.stage = failed
		}
	case handle.ActivityHandled:
		if v := l.lives[a.Actor]; v != nil && v.stage != alive && a.Message != (lifecycle.HandedToHost{}) {
			l.violation("%v: a message comes to an actor that is %v: %s", a.Actor, v.stage, show(a.Message))
		}
		if m, ok := a.Message.(actor.Terminated); ok && a.Own {
			pair.watched = m.Ref
			if !l.watches[pair] {
				l.violation("%v gets a Terminated for %v, which it doesn't watch or had one for", a.Actor, m.Ref)
			}
			delete(l.watches, pair)
			l.hasEnded(a.Actor, m.Ref)
		}
	}
}

// hasEnded records a violation if watcher receives a Terminated while watched is still running. The
// caller holds l.mu.
func (l *LifecycleChecker) hasEnded(watcher, watched actor.PID) {
	if v := l.lives[watched]; v != nil && v.lives() {
		l.violation("%v gets a Terminated for %v, which is %v", watcher, watched, v.stage)
	}
}

// CheckEnd is like [LifecycleChecker.Check], but is called after the system has stopped. It also
// fails the test if any actor is still running.
func (l *LifecycleChecker) CheckEnd(t testing.TB) {
	t.Helper()
	l.mu.Lock()
	pids := make([]actor.PID, 0, len(l.lives))
	for p, v := range l.lives { //det:ok sorted below
		if v.lives() {
			pids = append(pids, p)
		}
	}
	slices.SortFunc(pids, bySpawnOrder)
	for _, p := range pids {
		l.violation("%v is still %v when its system has stopped", p, l.lives[p].stage)
	}
	l.mu.Unlock()
	if violations := l.Violations(); len(violations) > 0 {
		t.Errorf("actors broke the order of their life:\n  %s", strings.Join(violations, "\n  "))
	}
}

// setReceiving records that an actor enters Receive (busy is true) or returns from it. Overlapping
// calls of Receive are a violation.
func (l *LifecycleChecker) setReceiving(ctx *actor.Context, busy bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := l.lives[ctx.Self()]
	if v == nil {
		return
	}
	if busy && v.busy {
		l.violation("%v is in two turns at once", ctx.Self())
	}
	v.busy = busy
}

// terminated records a violation if the actor that m reports as terminated is still running.
func (l *LifecycleChecker) terminated(ctx *actor.Context, m actor.Terminated) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hasEnded(ctx.Self(), m.Ref)
}

// checked wraps an actor, and reports each of its messages and hook calls to a [LifecycleChecker].
type checked struct {
	checker *LifecycleChecker
	actor   actor.Actor
}

func (c *checked) Wrapped() actor.Actor { return c.actor }

func (c *checked) Receive(ctx *actor.Context) {
	c.checker.happens(ctx, handles)
	if m, ok := ctx.Message().(actor.Terminated); ok {
		c.checker.terminated(ctx, m)
	}
	c.checker.setReceiving(ctx, true)
	defer c.checker.setReceiving(ctx, false)
	c.actor.Receive(ctx)
}

func (c *checked) PreStart(ctx *actor.Context) (err error) {
	c.checker.happens(ctx, begins)
	done := false
	defer func() {
		if done && err == nil {
			c.checker.happens(ctx, began)
		} else {
			c.checker.happens(ctx, beginFailed)
		}
	}()
	if h, ok := c.actor.(actor.PreStarter); ok {
		err = h.PreStart(ctx)
	}
	done = true
	return err
}

func (c *checked) PreRestart(ctx *actor.Context, cause error) {
	c.checker.happens(ctx, restarts)
	switch h := c.actor.(type) {
	case actor.PreRestarter:
		h.PreRestart(ctx, cause)
	case actor.PostStopper:
		h.PostStop(ctx)
	}
}

func (c *checked) PostStop(ctx *actor.Context) {
	c.checker.happens(ctx, ends)
	if h, ok := c.actor.(actor.PostStopper); ok {
		h.PostStop(ctx)
	}
}

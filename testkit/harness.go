package testkit

import (
	"context"
	"encoding/json"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
)

// Harness runs one actor in isolation, step by step and in virtual time, and returns what the actor
// did as a list of effects. (It corresponds to Akka's BehaviorTestKit.) The actor is a real one,
// with mailbox, supervisor and hooks; an [Inbox] replaces each child.
//
// Use a Harness only from the goroutine of its test. If the actor blocks in an ask, virtual time
// advances until the reply arrives.
type Harness struct {
	t       testing.TB
	sys     *actor.System
	clock   *Clock
	exec    *stepper
	pid     actor.PID
	inboxes map[actor.PID]*Inbox
	sender  actor.PID // sender of the message that the actor is handling
	effects []Effect
	started []Effect
	ended   bool
}

const harnessPath = "/user/subject"

// NewHarness creates an actor system and starts the actor under test in it. opts are the actor's
// spawn options, such as its supervision.
func NewHarness(t testing.TB, factory func() actor.Actor, opts ...actor.SpawnOption) *Harness {
	t.Helper()
	return newHarness(t, func(sys *actor.System) (actor.PID, error) { return sys.Spawn("subject", factory, opts...) })
}

// NewTypedHarness is [NewHarness] for an actor whose messages are of type M.
func NewTypedHarness[M any](t testing.TB, factory func() actor.Receiver[M], opts ...actor.SpawnOption) *Harness {
	t.Helper()
	return newHarness(t, func(sys *actor.System) (actor.PID, error) {
		ref, err := actor.SpawnTyped(sys, "subject", factory, opts...)
		return ref.PID(), err
	})
}

func newHarness(t testing.TB, spawn func(*actor.System) (actor.PID, error)) *Harness {
	t.Helper()
	h := &Harness{t: t, clock: NewClock(), inboxes: map[actor.PID]*Inbox{}}
	h.exec = &stepper{path: harnessPath, clock: h.clock, fail: func(format string, args ...any) {
		t.Helper()
		t.Fatalf(format, args...)
	}}
	log := zerolog.New(zerolog.MultiLevelWriter(harnessLog{h}, zerolog.ConsoleWriter{Out: testWriter{t}, NoColor: true}))
	cfg := actor.Config{TurnMax: 1, Clock: h.clock, Executor: h.exec, Seed: 1, UID: 1, Logger: &log}
	sys, err := actor.NewSystem("test", access.Observe(cfg, &access.Observer{Spawn: h.spawned, Send: h.sent, Activity: h.acted}))
	if err != nil {
		t.Fatalf("start system: %v", err)
	}
	access.System(sys).Mistakes.SetTest(t.Errorf)
	h.sys = sys
	t.Cleanup(func() {
		if err := sys.Stop(context.Background()); err != nil {
			t.Errorf("%v", err)
		}
	})
	h.exec.settle()
	if h.pid, err = spawn(sys); err != nil {
		t.Fatalf("start the actor: %v", err)
	}
	h.started = h.RunAll()
	return h
}

// T returns the test that the harness was made for.
func (h *Harness) T() testing.TB { return h.t }

// PID returns the actor's ref.
func (h *Harness) PID() actor.PID { return h.pid }

// System returns the actor's system.
func (h *Harness) System() *actor.System { return h.sys }

// Now returns the virtual time.
func (h *Harness) Now() time.Time { return h.clock.Now() }

// Started returns the effects of the actor's start, in PreStart for example.
func (h *Harness) Started() []Effect { return h.started }

// Alive reports whether the actor is running.
func (h *Harness) Alive() bool {
	_, _, ok := h.pid.Pending()
	return ok
}

// Waiting returns the number of messages in the actor's mailbox.
func (h *Harness) Waiting() int {
	n, _, _ := h.pid.Pending()
	return n
}

// Inspect returns the actor's state as [actor.Inspect] sees it.
func (h *Harness) Inspect() actor.Inspection {
	h.t.Helper()
	i, err := actor.Inspect(context.Background(), h.pid)
	if err != nil {
		h.t.Fatalf("%v", err)
	}
	return i
}

// Tell puts a message into the actor's mailbox without running the actor.
func (h *Harness) Tell(msg any) { h.pid.Tell(msg) }

// Run sends msg to the actor under test, runs that actor until its mailbox is empty, and returns
// its effects.
func (h *Harness) Run(msg any) []Effect {
	h.t.Helper()
	h.Tell(msg)
	return h.RunAll()
}

// Step lets the actor under test handle at most one message, and returns its effects.
func (h *Harness) Step() []Effect {
	h.t.Helper()
	h.exec.settle()
	h.exec.turn()
	h.exec.settle()
	return h.take()
}

// RunAll runs the actor under test until its mailbox is empty, and returns its effects. Virtual
// time doesn't advance, unless the actor blocks, as in an ask.
func (h *Harness) RunAll() []Effect {
	h.t.Helper()
	for range maxSteps {
		h.exec.settle()
		if !h.exec.turn() {
			return h.take()
		}
	}
	h.t.Fatalf("the actor keeps sending itself messages: %d turns, and it isn't done", maxSteps)
	return nil
}

// Advance moves virtual time forward by d, and returns the actor's effects. Timers fire in the
// order of their due times, and the actor handles their messages before the clock moves further.
func (h *Harness) Advance(d time.Duration) []Effect {
	h.t.Helper()
	var all []Effect
	for end := h.clock.Now().Add(d); ; {
		all = append(all, h.RunAll()...)
		at, ok := h.clock.next()
		if !ok || at.After(end) {
			h.clock.Advance(end.Sub(h.clock.Now()))
			return all
		}
		h.clock.Advance(at.Sub(h.clock.Now()))
	}
}

// Ask sends a request to the actor and returns the reply. Virtual time advances until the reply
// arrives or the ask times out.
func (h *Harness) Ask(request any) (any, error) {
	answer, err := actor.AskAs[any](context.Background(), h.pid, request)
	h.exec.settle()
	return answer, err
}

// Stop stops the actor under test, and returns the effects of stopping it.
func (h *Harness) Stop() []Effect {
	h.t.Helper()
	h.sys.StopActor(h.pid)
	return h.RunAll()
}

func (h *Harness) take() []Effect {
	if !h.ended && !h.pid.IsZero() && !h.Alive() {
		h.ended = true
		h.effects = append(h.effects, Stopped{})
	}
	all := h.effects
	h.effects = nil
	return all
}

func (h *Harness) note(e Effect) { h.effects = append(h.effects, e) }

func (h *Harness) spawned(parent, child actor.PID, s actor.Supervise, factory func() actor.Actor) func() actor.Actor {
	if h.pid.IsZero() || parent != h.pid {
		return factory
	}
	name := path.Base(child.Path())
	if strings.HasPrefix(name, "$") {
		name = "" // the runtime generated the name
	}
	i := &Inbox{harness: h, ref: child, name: name, factory: factory, supervise: s}
	h.inboxes[child] = i
	h.note(Spawned{Name: name, Ref: child})
	return i.actor
}

func (h *Harness) sent(m access.Sending) (any, error) {
	if h.exec.acting() {
		switch {
		case m.Answer:
			h.note(Replied{m.Message})
		case m.Ask && m.From != h.sender:
			h.note(Asked{To: m.To, Message: m.Message})
		case m.From.IsZero() || m.From == h.pid:
			h.note(Told{To: m.To, Message: m.Message})
		default:
			h.note(Forwarded{To: m.To, From: m.From, Message: m.Message})
		}
	}
	return m.Message, nil
}

// acted is the observer's Activity callback. It records the actor's effects other than spawning,
// sending and logging.
func (h *Harness) acted(a access.Activity) {
	if a.Kind == handle.ActivityMisused {
		h.t.Errorf("%v", a.Err)
		return
	}
	if a.Kind == handle.ActivityPublished && h.exec.acting() {
		switch ev := a.Message.(type) {
		case actor.DeadLetter:
			h.note(Dropped{Message: ev.Message, Reason: ev.Reason})
		case actor.Unhandled: // recorded below, as ActivityUnhandled
		default:
			h.note(Published{ev})
		}
	}
	if a.Actor != h.pid || h.pid.IsZero() {
		return
	}
	switch a.Kind {
	case handle.ActivityHandled:
		h.sender = a.Other
	case handle.ActivityStashed:
		h.note(Stashed{a.Message})
	case handle.ActivityUnhandled:
		h.note(Unhandled{a.Message})
	case handle.ActivityWatched:
		h.note(Watched{Who: a.Other, With: a.Message})
	case handle.ActivityUnwatched:
		h.note(Unwatched{a.Other})
	case handle.ActivityTimerSet:
		h.note(TimerScheduled{Schedule: a.Schedule, Message: a.Message})
	case handle.ActivityTimerCancelled:
		h.note(TimerCancelled{Key: a.Schedule.Key, Message: a.Message})
	case handle.ActivityReceiveTimeout:
		h.note(ReceiveTimeoutSet{a.After})
	case handle.ActivityStop:
		h.note(StopRequested{a.Other})
	case handle.ActivityFailed:
		h.note(Failed{a.Err})
	case handle.ActivityAdapted:
		h.note(AdapterCreated{a.Other})
	case handle.ActivityWork:
		h.note(AsyncStarted{})
	}
}

// harnessLog records the lines that the actor itself logs.
type harnessLog struct{ h *Harness }

// runtimeLines is the set of log messages that the runtime itself writes during an actor's turn.
// The harness doesn't record them as Logged effects, because other effects report those events.
var runtimeLines = map[string]bool{
	"actor failed": true, "supervisor decided": true, "unhandled message": true, "dead letter": true,
	"dead letter of a protocol": true, "hook failed before the restart": true, "PostStop failed": true,
}

func (w harnessLog) Write(line []byte) (int, error) {
	var l struct {
		Level   string
		Message string
	}
	if err := json.Unmarshal(line, &l); err == nil && w.h.exec.acting() && !runtimeLines[l.Message] {
		level, _ := zerolog.ParseLevel(l.Level) // NoLevel if the line has no level
		w.h.note(Logged{Level: level, Message: l.Message})
	}
	return len(line), nil
}

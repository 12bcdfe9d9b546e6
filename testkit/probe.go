package testkit

import (
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// defaultWait is how long a probe waits for an expected message before it fails the test. The value
// is generous, because only a failing test waits that long.
const defaultWait = 10 * time.Second

// Received is a message with its sender.
type Received struct {
	Message any
	From    actor.PID
}

// Probe is an actor that keeps its messages until the test asks for them.
type Probe struct {
	t    testing.TB
	sys  *actor.System
	pid  actor.PID
	last Received
	// The fields until, silent and watched need no lock, because only the test's goroutine uses
	// them.
	until time.Time // deadline of the innermost Within; zero outside of one
	// silent is set if the last expectation was ExpectNoMessage or NextWhile. These may wait until
	// the deadline, so Within doesn't enforce its upper bound after them.
	silent  bool
	watched map[actor.PID]bool

	mu     sync.Mutex
	queue  []Received
	waiter chan struct{} // closed at the next message, to wake the waiting test
	seen   []string      // messages consumed so far, for failure reports
	ignore func(any) bool
	pilot  Autopilot
}

// NewProbe starts a probe in sys.
func NewProbe(t testing.TB, sys *actor.System) *Probe {
	t.Helper()
	p := &Probe{t: t, sys: sys}
	pid, err := sys.Spawn("", func() actor.Actor { return actor.Func(p.receive) })
	if err != nil {
		t.Fatalf("spawn probe: %v", err)
	}
	p.pid = pid
	return p
}

type watch struct{ who actor.PID }

type spawn struct {
	name    string
	factory func() actor.Actor
	opts    []actor.SpawnOption
	done    chan struct{}
	pid     actor.PID
	err     error
}

func (p *Probe) receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case watch:
		ctx.Watch(m.who)
		return
	case *spawn:
		m.pid, m.err = ctx.Spawn(m.name, m.factory, m.opts...)
		close(m.done)
		return
	}
	p.mu.Lock()
	ignored, pilot := p.ignore != nil && p.ignore(ctx.Message()), p.pilot
	p.mu.Unlock()
	// The autopilot runs before the message is queued, so it has acted by the time that the test
	// sees the message.
	if pilot != nil {
		p.SetAutopilot(pilot(ctx))
	}
	if ignored {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue = append(p.queue, Received{Message: ctx.Message(), From: ctx.Sender()})
	if p.waiter != nil {
		close(p.waiter)
		p.waiter = nil
	}
}

// PID returns the probe's ref.
func (p *Probe) PID() actor.PID { return p.pid }

// Ref returns the probe's ref for messages of type M.
func Ref[M any](p *Probe) actor.Ref[M] { return actor.Narrow[M](p.pid) }

// Tell sends msg with the probe as the sender.
func (p *Probe) Tell(to actor.Addressable, msg any) {
	_, _ = ref.Pass(to.PID(), ref.Envelope{Msg: msg, From: p.pid}) // an undeliverable message becomes a dead letter
}

// Reply sends msg to the sender of the message that the test most recently received from the probe.
func (p *Probe) Reply(msg any) {
	p.t.Helper()
	if p.last.From.IsZero() {
		p.t.Fatalf("the last message, %s, has no sender to reply to", show(p.last.Message))
	}
	p.Tell(p.last.From, msg)
}

// Watch makes the probe watch an actor. See [Probe.ExpectTerminated].
func (p *Probe) Watch(who actor.Addressable) {
	if p.watched == nil {
		p.watched = map[actor.PID]bool{}
	}
	p.watched[who.PID()] = true
	p.pid.Tell(watch{who.PID()})
}

// Spawn starts an actor as a child of the probe. opts are the child's spawn options, such as its
// supervision.
func (p *Probe) Spawn(name string, factory func() actor.Actor, opts ...actor.SpawnOption) (actor.PID, error) {
	s := &spawn{name: name, factory: factory, opts: opts, done: make(chan struct{})}
	if err := p.pid.TryTell(s); err != nil {
		return actor.PID{}, err
	}
	limit := time.NewTimer(defaultWait)
	defer limit.Stop()
	select {
	case <-s.done:
		return s.pid, s.err
	case <-limit.C:
		return actor.PID{}, fmt.Errorf("spawn %q by %v: %w", name, p.pid, actor.ErrTimeout)
	}
}

// Stop stops the probe.
func (p *Probe) Stop() { p.sys.StopActor(p.pid) }

// Next waits for a message and returns it.
func (p *Probe) Next() any {
	p.t.Helper()
	return p.NextReceived().Message
}

// NextReceived waits for a message and returns it with its sender.
func (p *Probe) NextReceived() Received {
	p.t.Helper()
	r, ok := p.take(p.limited(defaultWait))
	if !ok {
		p.t.Fatalf("no message came; before: %s", p.history())
	}
	return r
}

// Expect waits for a message and fails the test if it doesn't equal want.
func (p *Probe) Expect(want any) {
	p.t.Helper()
	if got := p.Next(); !reflect.DeepEqual(got, want) {
		p.t.Fatalf("got %s, want %s; before: %s", show(got), show(want), p.history())
	}
}

// ExpectAs waits for a message, which must be a T, and returns it.
func ExpectAs[T any](p *Probe) T {
	p.t.Helper()
	got := p.Next()
	v, ok := got.(T)
	if !ok {
		p.t.Fatalf("got %s, want a %v; before: %s", show(got), reflect.TypeFor[T](), p.history())
	}
	return v
}

// Fish discards messages until it receives a T for which accept returns true, and returns that
// message. If accept is nil, it returns the first T.
func Fish[T any](p *Probe, accept func(T) bool) T {
	p.t.Helper()
	for {
		if v, ok := p.Next().(T); ok && (accept == nil || accept(v)) {
			return v
		}
	}
}

// ExpectTerminated waits for the next message, which must be the Terminated of the actor who. It
// first watches that actor if the probe doesn't already, so it also works for an actor that has
// already stopped.
func (p *Probe) ExpectTerminated(who actor.Addressable) {
	p.t.Helper()
	if !p.watched[who.PID()] {
		p.Watch(who)
	}
	delete(p.watched, who.PID())
	if got := ExpectAs[actor.Terminated](p); got.Ref != who.PID() {
		p.t.Fatalf("%v has terminated, not %v", got.Ref, who.PID())
	}
}

// ExpectNoMessage fails the test if the probe has a message, or gets one within d.
func (p *Probe) ExpectNoMessage(d time.Duration) {
	p.t.Helper()
	if r, ok := p.take(p.limited(d)); ok {
		p.t.Fatalf("got %s, want nothing; before: %s", show(r.Message), p.history())
	}
	p.silent = true
}

// take removes the oldest message from the probe's queue, waiting up to d for one. It returns false
// on timeout.
func (p *Probe) take(d time.Duration) (Received, bool) {
	p.silent = false
	var expired <-chan time.Time
	for {
		p.mu.Lock()
		if len(p.queue) > 0 {
			p.last = p.queue[0]
			p.queue = p.queue[1:]
			p.seen = append(p.seen, show(p.last.Message))
			p.mu.Unlock()
			return p.last, true
		}
		news := make(chan struct{})
		p.waiter = news
		p.mu.Unlock()
		if expired == nil {
			limit := time.NewTimer(d)
			defer limit.Stop()
			expired = limit.C
		}
		select {
		case <-news:
		case <-expired:
			return Received{}, false
		}
	}
}

// putBack returns r, which take has just removed, to the front of the probe's queue.
func (p *Probe) putBack(r Received) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue = append([]Received{r}, p.queue...)
	p.seen = p.seen[:len(p.seen)-1]
	p.silent = true
}

// now returns the current time from package time. A probe ignores the system's clock, which may be
// a fake one.
func (p *Probe) now() time.Time { return time.Now() }

func (p *Probe) history() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.seen) == 0 {
		return "nothing"
	}
	return strings.Join(p.seen[max(0, len(p.seen)-10):], ", ")
}

func show(v any) string { return fmt.Sprintf("%T %+v", v, v) }

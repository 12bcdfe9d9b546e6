package testkit

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// ExpectAnyOf waits for a message, which must equal one of the arguments, and returns it.
func (p *Probe) ExpectAnyOf(want ...any) any {
	p.t.Helper()
	got := p.Next()
	if !slices.ContainsFunc(want, func(w any) bool { return reflect.DeepEqual(got, w) }) {
		p.t.Fatalf("got %s, want any of %s; before: %s", show(got), showAll(want), p.history())
	}
	return got
}

// ExpectAllOf waits for one message that equals each argument. The messages may arrive in any
// order; any other message fails the test.
func (p *Probe) ExpectAllOf(want ...any) {
	p.t.Helper()
	left := slices.Clone(want)
	for range want {
		got := p.Next()
		i := slices.IndexFunc(left, func(w any) bool { return reflect.DeepEqual(got, w) })
		if i < 0 {
			p.t.Fatalf("got %s, want any of %s; before: %s", show(got), showAll(left), p.history())
		}
		left = slices.Delete(left, i, i+1)
	}
}

// NextN waits for n messages and returns them in order.
func (p *Probe) NextN(n int) []any {
	p.t.Helper()
	all := make([]any, 0, n)
	for range n {
		all = append(all, p.Next())
	}
	return all
}

// NextWhile receives and returns consecutive messages of type T. It stops when a message has
// another type or accept returns false, when no message arrives for the duration idle, or when
// timeout has passed in total. A rejected message stays in the probe's queue. If accept is nil,
// every T is accepted.
func NextWhile[T any](p *Probe, timeout, idle time.Duration, accept func(T) bool) []T {
	p.t.Helper()
	var all []T
	for end := p.now().Add(p.limited(timeout)); ; {
		r, ok := p.take(min(idle, end.Sub(p.now())))
		if !ok {
			p.silent = true
			return all
		}
		v, ok := r.Message.(T)
		if !ok || accept != nil && !accept(v) {
			p.putBack(r)
			return all
		}
		all = append(all, v)
	}
}

// FishingOutcome specifies what [Probe.FishFor] does with a message.
type FishingOutcome uint8

// The values that the callback of [Probe.FishFor] can return for a message.
const (
	// FishComplete ends the search: FishFor returns the messages kept so far, followed by the
	// current message.
	FishComplete FishingOutcome = iota + 1
	// FishKeep makes FishFor add the message to its result and wait for the next message.
	FishKeep
	// FishSkip makes FishFor discard the message and wait for the next message.
	FishSkip
	// FishFail fails the test.
	FishFail
)

// FishFor passes each received message to judge until judge returns [FishComplete]. It returns the
// messages for which judge returned [FishKeep], followed by the last message. hint describes the
// awaited message, and is printed if the test fails.
func (p *Probe) FishFor(hint string, judge func(msg any) FishingOutcome) []any {
	p.t.Helper()
	var kept []any
	for {
		r, ok := p.take(p.limited(defaultWait))
		if !ok {
			p.t.Fatalf("no message ended the fishing for %s; before: %s", hint, p.history())
		}
		switch c := judge(r.Message); c {
		case FishComplete:
			return append(kept, r.Message)
		case FishKeep:
			kept = append(kept, r.Message)
		case FishSkip:
		default:
			p.t.Fatalf("got %s while fishing for %s; before: %s", show(r.Message), hint, p.history())
		}
	}
}

// Ignore makes the probe drop new messages for which f returns true. A nil f keeps them
// all.
func (p *Probe) Ignore(f func(msg any) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ignore = f
}

// Autopilot is a callback that a [Probe] runs for each message before the test sees the message,
// for example to reply automatically. It runs inside the probe's actor, and returns the Autopilot
// to use for the next message, or nil for none.
type Autopilot func(ctx *actor.Context) Autopilot

// SetAutopilot makes the probe call pilot for its next message, for example to reply automatically.
// Each call returns the [Autopilot] for the following message. The test still receives the
// messages. A nil pilot turns the autopilot off.
func (p *Probe) SetAutopilot(pilot Autopilot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pilot = pilot
}

// LastSender returns the sender of the message that the test most recently received from the probe.
func (p *Probe) LastSender() actor.PID { return p.last.From }

// Forward sends the message that the test most recently received from the probe to another actor,
// keeping the original sender.
func (p *Probe) Forward(to actor.Addressable) {
	_, _ = ref.Pass(to.PID(), ref.Envelope{Msg: p.last.Message, From: p.last.From}) // an undeliverable message becomes a dead letter
}

// Within runs f, and fails the test unless the time that f takes is between least and most. The
// probe's expectations inside f wait only until that deadline. Calls can be nested, but an inner
// call can't extend the deadline of an outer one. Within measures real time, or the time of a
// synctest bubble.
func (p *Probe) Within(least, most time.Duration, f func()) {
	p.t.Helper()
	began, outer := p.now(), p.until
	p.until = began.Add(p.limited(most))
	bound := p.until.Sub(began)
	defer func() { p.until = outer }()
	f()
	took := p.now().Sub(began)
	// An expectation that waits for silence may use up all the remaining time, and so return just
	// after the deadline. That isn't a failure.
	if took < least || took > bound && !p.silent {
		p.t.Fatalf("it took %v, not %v to %v; before: %s", took, least, bound, p.history())
	}
}

// Remaining returns the time that is left in the innermost [Probe.Within]. Outside of one
// it fails the test.
func (p *Probe) Remaining() time.Duration {
	p.t.Helper()
	if p.until.IsZero() {
		p.t.Fatalf("Remaining is for the inside of Within")
	}
	return max(p.until.Sub(p.now()), 0)
}

// limited returns d, or the time that is left in the current Within if that is less.
func (p *Probe) limited(d time.Duration) time.Duration {
	if p.until.IsZero() {
		return d
	}
	return max(min(d, p.until.Sub(p.now())), 0)
}

// NewEventProbe starts a probe that receives every event of type E published in sys.
func NewEventProbe[E any](t testing.TB, sys *actor.System) *Probe {
	t.Helper()
	p := NewProbe(t, sys)
	actor.Subscribe[E](sys, p.pid)
	return p
}

func showAll(values []any) string {
	lines := make([]string, 0, len(values))
	for _, v := range values {
		lines = append(lines, show(v))
	}
	return strings.Join(lines, ", ")
}

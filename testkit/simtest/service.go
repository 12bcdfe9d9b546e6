package simtest

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

// Defaults of a [Service].
const (
	serviceLatency = 20 * time.Millisecond
	serviceTimeout = 2 * time.Second
)

// Service simulates an external system, such as a payment provider, as a function behind an
// unreliable network. Its state survives every fault. Calls are subject to RequestLost, AnswerLost
// and RequestLate of the world's [Swarm], and [World.Chaos] injects outages.
type Service[Req, Resp any] struct {
	// Latency is the mean time of a round trip. Default: 20 ms.
	Latency time.Duration
	// Timeout is how long a caller waits for the answer. Default: 2 s.
	Timeout time.Duration

	w       *World
	state   *availability
	handle  func(Req) (Resp, error)
	handled map[string]int // how often each request was handled, for failure reports
}

// NewService adds a service to the world. handle is called when a request arrives, and takes effect at
// once: it must not block. Its answer or error goes back to the caller. Services that share state, such
// as charges and refunds, are functions with access to the same variables.
func NewService[Req, Resp any](w *World, name string, handle func(Req) (Resp, error)) *Service[Req, Resp] {
	w.t.Helper()
	if name == "" || handle == nil {
		w.fail("NewService needs a name and a function")
	}
	s := &Service[Req, Resp]{w: w, state: &availability{name: name}, handle: handle, handled: map[string]int{}}
	w.services = append(w.services, s.state)
	return s
}

// Call sends a request and waits for the answer. Code on any node, clients and the script may call
// it, wherever they may block. Besides the errors of the service's function, it returns
// [ErrNoAnswer] and [ErrRefused].
func (s *Service[Req, Resp]) Call(ctx context.Context, request Req) (Resp, error) {
	var none Resp
	w, name, caller := s.w, s.state.name, s.w.caller()
	if err := ctx.Err(); err != nil {
		return none, fmt.Errorf("%s: %w", name, err)
	}
	if caller.dead { // a deferred function of a process that is being unwound
		return none, fmt.Errorf("%s: %w", name, ErrRefused)
	}
	text := describe(request)
	key := w.identify(name + text)
	t := newTrip[Resp](w, name, key, cmp.Or(s.Latency, serviceLatency), cmp.Or(s.Timeout, serviceTimeout))
	if w.chronicle.detailed {
		t.entry = w.record(entry{topic: topicCall, column: caller.node.name, peer: name, text: text})
	}
	return t.run(ctx, func() {
		if s.state.isDown() {
			t.entry.warn("the service is unavailable")
			t.reply(caller, none, fmt.Errorf("%s: %w", name, ErrRefused))
			return
		}
		if t.entry != nil {
			s.handled[text]++
			if s.handled[text] > 1 {
				t.entry.note(fmt.Sprintf("handled %d times", s.handled[text]))
			}
		}
		w.serving = name
		answer, err := s.handle(request)
		w.serving = ""
		t.reply(caller, answer, err)
	})
}

// Outage makes the service refuse all requests for d; 0 means until [World.Heal].
func (s *Service[Req, Resp]) Outage(d time.Duration) { s.w.outage(s.state, s.state.name, d) }

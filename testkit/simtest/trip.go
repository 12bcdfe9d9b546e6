package simtest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
)

// Errors of [Service.Call] and [Call].
var (
	// ErrNoAnswer means that the outcome of a request is unknown: the request may have taken effect,
	// may still do so, or never will. After a timeout, the error also wraps context.DeadlineExceeded.
	ErrNoAnswer = errors.New("no answer")
	// ErrRefused means that a request had no effect, because the service was unavailable or no node was
	// ready.
	ErrRefused = errors.New("connection refused")
)

// contextPoll is the interval at which a simulated call polls a standard-library context. A
// notification by the context would arrive on another goroutine, which would make the run
// nondeterministic.
const contextPoll = 100 * time.Millisecond

// trip simulates one round trip of a request and its reply, from a client to a node, or from any
// caller to a [Service].
type trip[R any] struct {
	w                *World
	name             string // name of the node or service that receives the request
	latency, timeout time.Duration
	rng              *rand.Rand
	fate             fate
	entry            *entry

	over   actor.Latch
	answer R
	err    error
}

// newTrip prepares a round trip, and randomly decides whether its request or reply is lost, or the
// request is late. All its random numbers are derived from the world's seed and key, so other calls
// don't affect them.
func newTrip[R any](w *World, name string, key uint64, latency, timeout time.Duration) *trip[R] {
	t := &trip[R]{w: w, name: name, latency: latency, timeout: timeout, rng: rand.New(rand.NewPCG(w.seed, key))}
	s, drawn := &w.swarm, fateNone
	switch x := t.rng.Float64(); {
	case x < s.AnswerLost:
		drawn = fateAnswerLost
	case x < s.AnswerLost+s.RequestLost:
		drawn = fateRequestLost
	case x < s.AnswerLost+s.RequestLost+s.RequestLate:
		drawn = fateLate
	}
	if s.AnswerLost+s.RequestLost+s.RequestLate > 0 {
		t.fate = w.decide(key, drawn)
	}
	return t
}

// leg returns a random latency for one direction of the round trip.
func (t *trip[R]) leg() time.Duration {
	return time.Duration(float64(t.latency) / 4 * (1 + t.rng.ExpFloat64()))
}

// run sends the request and blocks until the answer, the timeout or the end of ctx. serve is called
// when the request arrives, and has to call reply.
func (t *trip[R]) run(ctx context.Context, serve func()) (R, error) {
	w := t.w
	switch t.fate {
	case fateRequestLost:
		t.entry.lose("the request was lost")
	case fateLate:
		delay := t.timeout + time.Duration(t.rng.Float64()*2*float64(t.timeout))
		t.entry.lose("the request was delayed")
		w.after(delay, kindNet, t.name, 0, func() {
			if sent := t.entry; sent != nil {
				t.entry = w.record(entry{topic: sent.topic, column: sent.column, peer: sent.peer, text: sent.text,
					alarm: "the request of " + seconds(sent.at) + " arrived late"})
			}
			serve()
		})
	default:
		w.after(t.leg(), kindNet, t.name, 0, serve)
	}
	defer w.push(event{kind: kindTimer, label: t.name, call: func() {
		if t.giveUp(context.DeadlineExceeded) {
			t.entry.warn(fmt.Sprintf("timeout after %v", t.timeout))
		}
	}}, t.timeout).Stop()
	if _, own := ctx.(*ending.Context); own {
		defer ending.AfterFunc(ctx, func() { t.abandon(ctx) })()
	} else if ctx.Done() != nil {
		t.poll(ctx)
	}
	w.wait(w.caller(), &t.over)
	return t.answer, t.err
}

func (t *trip[R]) poll(ctx context.Context) {
	caller := t.w.caller()
	t.w.after(contextPoll, kindNet, "look at the context", 0, func() {
		switch {
		case t.over.IsOpen() || caller.dead:
		case ctx.Err() != nil:
			t.abandon(ctx)
		default:
			t.poll(ctx)
		}
	})
}

// abandon ends the wait, because ctx has ended.
func (t *trip[R]) abandon(ctx context.Context) {
	if t.giveUp(ctx.Err()) {
		t.entry.abandon(ctx, "the caller gave up")
	}
}

// giveUp ends the wait without an answer, and reports whether the caller was still waiting.
func (t *trip[R]) giveUp(cause error) bool {
	if t.over.IsOpen() {
		return false
	}
	t.err = fmt.Errorf("%s: %w: %w", t.name, ErrNoAnswer, cause)
	t.over.Open()
	return true
}

func (t *trip[R]) reply(caller *process, answer R, err error) {
	if t.entry != nil {
		t.entry.result(answer, err)
		t.entry.done = t.w.Elapsed()
	}
	if t.fate == fateAnswerLost {
		t.entry.warn("the answer was lost")
		return
	}
	t.w.after(t.leg(), kindNet, t.name, 1, func() {
		switch {
		case t.over.IsOpen():
		case caller.dead:
			t.entry.outlive(caller, "the caller died before the answer came")
		default:
			if t.entry != nil {
				t.entry.until = t.w.Elapsed()
			}
			t.answer, t.err = answer, err
			t.over.Open()
		}
	})
}

// caller returns the process whose code is running. The script and the clients share a process that
// belongs to no node of the world, so no fault reaches it.
func (w *World) caller() *process {
	if w.current != nil {
		return w.current.proc
	}
	return w.outsider()
}

func (w *World) outsider() *process {
	if w.clients == nil {
		w.clients = newProcess(&Node{w: w, name: columnClients})
	}
	return w.clients
}

// seconds formats an instant of virtual time.
func seconds(at time.Duration) string { return fmt.Sprintf("%.3fs", at.Seconds()) }

package simtest

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"
)

// Model is the sequential specification of an object: what it does if it gets one request at a time.
// States and answers are compared with reflect.DeepEqual.
type Model[State, Req, Resp any] struct {
	// Init is the state before the first request.
	Init State
	// Step returns the state after a request, and the answer. It must not modify what state refers to.
	Step func(state State, request Req) (State, Resp)
	// Key returns the object that a request is for, such as the id of an entity. Each object begins
	// with Init and is checked alone, which is much faster. Default: there is one object.
	Key func(request Req) string
}

// History records client requests and their replies, and checks that they are linearizable: the
// replies must match the [Model] if each request takes effect at some single instant between its
// call and its return.
type History[Req, Resp any] struct {
	w         *World
	key       func(Req) string
	init      any
	step      func(state any, request Req) (any, Resp)
	objects   map[string][]*operation[Req, Resp]
	maxSteps  int
	clock     int64 // logical clock, incremented at every call and return
	checked   int64 // value of the logical clock at the last Check
	answered  bool  // set once any request has succeeded
	lastError error
}

// operation is a request in a history. Until it has an answer, its outcome is unknown.
type operation[Req, Resp any] struct {
	request Req
	answer  Resp
	known   bool
	unsent  bool // no attempt reached a node, so the request had no effect
	// call and back are the logical times of the request's call and return. If the outcome is
	// unknown, back is the time at which the client gave up.
	call, back   int64
	began, ended time.Duration
}

// NewHistory returns an empty history. It is checked when the script returns, and by [History.Check].
func NewHistory[State, Req, Resp any](w *World, m Model[State, Req, Resp]) *History[Req, Resp] {
	w.t.Helper()
	if m.Step == nil {
		w.fail("NewHistory needs a Model with a Step function")
	}
	h := &History[Req, Resp]{w: w, key: m.Key, init: m.Init, maxSteps: maxSearch, objects: map[string][]*operation[Req, Resp]{}}
	h.step = func(state any, request Req) (any, Resp) {
		s, _ := state.(State) // the assertion fails for a nil interface
		return m.Step(s, request)
	}
	w.histories = append(w.histories, h.Check)
	return h
}

// Record calls do, which performs the request, and adds the request and its result to the history.
// If do returns an error or never returns, the outcome is unknown: the request may take effect
// once, at any later time, or never. A rejection that is part of the model, such as for
// insufficient funds, must therefore be returned as a response, not as an error.
func (h *History[Req, Resp]) Record(request Req, do func() (Resp, error)) (Resp, error) {
	return h.record(&operation[Req, Resp]{request: request}, do)
}

func (h *History[Req, Resp]) record(op *operation[Req, Resp], do func() (Resp, error)) (Resp, error) {
	key := ""
	if h.key != nil {
		key = h.key(op.request)
	}
	h.clock++
	op.call, op.back, op.began = h.clock, math.MaxInt64, h.w.Elapsed()
	h.objects[key] = append(h.objects[key], op)
	answer, err := do()
	h.clock++
	op.answer, op.known, op.back, op.ended = answer, err == nil, h.clock, h.w.Elapsed()
	h.answered, h.lastError = h.answered || op.known, err
	return answer, err
}

// Call sends a request with the package-level function [Call], and records it in the history. All
// attempts together count as one operation.
func (h *History[Req, Resp]) Call(c *Client, request Req, handle func(ctx context.Context, n *Node, request Req) (Resp, error)) (Resp, error) {
	op := &operation[Req, Resp]{request: request, unsent: true}
	return h.record(op, func() (Resp, error) {
		return Call(c, request, func(ctx context.Context, n *Node, request Req) (Resp, error) {
			op.unsent = false
			return handle(ctx, n, request)
		})
	})
}

// maxSearch limits the model steps of one linearizability search, to a number that takes a fraction
// of a second. The limit counts steps rather than time, so that a seed has the same result on every
// machine.
const maxSearch = 300_000

// Check fails the seed unless the history so far is linearizable. The search for a valid order has
// a step limit. A key whose search reaches the limit is logged as undecided, and [Run] fails if
// more than a tenth of the searches are undecided. Run also fails if no request in any seed has an
// answer, because such histories are always linearizable.
func (h *History[Req, Resp]) Check() {
	w := h.w
	w.t.Helper()
	w.campaign.checked(h.answered, h.lastError)
	if h.checked == h.clock {
		return
	}
	h.checked = h.clock
	for _, key := range slices.Sorted(maps.Keys(h.objects)) {
		s := &search[Req, Resp]{h: h, ops: slices.DeleteFunc(slices.Clone(h.objects[key]), func(op *operation[Req, Resp]) bool { return op.unsent })}
		w.searching = true
		ok, order := s.run()
		w.searching = false
		undecided := !ok && s.steps > h.maxSteps
		w.campaign.searched(undecided)
		switch {
		case s.panicked == modelFailed{}:
			w.failed = true
			w.t.FailNow()
		case s.panicked != nil:
			w.fail(fmt.Sprintf("Model.Step panics: %v\n%s", s.panicked, s.stack))
		case undecided:
			w.t.Logf("seed %d: the %d operations on %q are undecided after %d steps: %s", w.seed, len(s.ops), key, h.maxSteps, undecidedFix)
		case !ok:
			if key != "" {
				w.concerns(key)
				key = " of " + key
			}
			w.identity = "not linearizable"
			w.fail(fmt.Sprintf("the history%s is not linearizable:%s", key, s.explain(order)))
		}
	}
}

const undecidedFix = "spread the requests over more keys, or lower Load.Clients"

package simtest

import (
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/anishathalye/porcupine"
)

// search is the linearizability check for one key of a [History]. It looks for a sequential order
// of the operations that agrees with the model.
type search[Req, Resp any] struct {
	h        *History[Req, Resp]
	ops      []*operation[Req, Resp]
	steps    int
	panicked any
	stack    string // stack trace of a panic in Model.Step
}

// modelFailed is the panic that replaces runtime.Goexit when an assertion in Model.Step fails.
// Porcupine would wait forever for a goroutine that has exited.
type modelFailed struct{}

// position is the state of a linearizability search after it has put some of the operations in
// order.
type position struct {
	state  any
	latest int64 // latest call time of the answered operations ordered so far
	// ended is set once the search has passed the end-of-history marker. Operations that are
	// ordered after the marker count as never having taken effect.
	ended bool
}

// candidate is an operation in a linearizability search. If its outcome is unknown, limit bounds
// how late it may take effect: it must precede every answered operation that was called at or after
// the logical time limit.
type candidate[Req, Resp any] struct {
	*operation[Req, Resp]
	limit int64
}

// candidates converts the history to porcupine's input, and appends an end-of-history marker. reach
// narrows the search: an operation with an unknown outcome must take effect before the reach-th
// answered operation that was called after it failed, or never.
func (s *search[Req, Resp]) candidates(reach int) (all []porcupine.Operation) {
	var calls []int64
	for _, op := range s.ops {
		if op.known {
			calls = append(calls, op.call)
		}
	}
	for _, op := range s.ops {
		c, back := &candidate[Req, Resp]{op, math.MaxInt64}, op.back
		if !op.known {
			back = math.MaxInt64
			if next, _ := slices.BinarySearch(calls, op.back); next+reach <= len(calls) {
				c.limit = calls[next+reach-1]
			}
		}
		all = append(all, porcupine.Operation{Input: c, Call: op.call, Return: back})
	}
	return append(all, porcupine.Operation{Call: s.h.clock + 1, Return: s.h.clock + 2})
}

// run reports whether the operations are linearizable. If they aren't, longest holds the indexes of
// the longest valid partial order.
//
// Each operation with an unknown outcome doubles the work for all later ones. Nearly all of them
// take effect soon or never, so run first tries two cheaper searches that assume this. Any order
// that these find is valid, but only the final, unrestricted search can prove that none exists.
func (s *search[Req, Resp]) run() (ok bool, longest []int) {
	var all []porcupine.Operation
	model := porcupine.Model{Init: func() any { return position{state: s.h.init} }, Step: s.step, Equal: reflect.DeepEqual}
	for _, reach := range []int{2, 20, len(s.ops) + 1} {
		all, s.steps = s.candidates(reach), 0
		if ok := porcupine.CheckOperations(model, all); ok || s.steps > s.h.maxSteps || s.panicked != nil {
			return ok, nil
		}
	}
	s.steps = 0
	_, info := porcupine.CheckOperationsVerbose(model, all, 0)
	known := func(order []int) int {
		return len(slices.DeleteFunc(slices.Clone(order), func(i int) bool { return !s.ops[i].known }))
	}
	orders := info.PartialLinearizations()[0]
	slices.SortFunc(orders, slices.Compare) // porcupine returns them in random map order
	most := -1
	for _, order := range orders {
		if n := known(order); n > most {
			most, longest = n, order
		}
	}
	return false, longest
}

// step adapts Model.Step to porcupine. It reports whether the operation input may come next in
// state, and returns the resulting state. It runs on one of porcupine's goroutines, while the
// simulation waits.
func (s *search[Req, Resp]) step(state, input, _ any) (ok bool, next any) {
	s.steps++
	if s.steps > s.h.maxSteps || s.panicked != nil {
		return false, state
	}
	s.h.w.beat.Add(1)
	at := state.(position)
	op, _ := input.(*candidate[Req, Resp])
	switch {
	case at.ended || op == nil:
		return true, position{ended: true}
	case at.latest >= op.limit:
		return false, state
	}
	defer func() {
		s.panicked = recover()
		if s.panicked != nil {
			s.stack = listFrames(callers(), maxFrames)
		}
	}()
	after, answer := s.h.step(at.state, op.request)
	if !op.known { // prune: changing nothing equals never taking effect
		return !reflect.DeepEqual(at.state, after), position{state: after, latest: at.latest}
	}
	return reflect.DeepEqual(answer, op.answer), position{state: after, latest: max(at.latest, op.call)}
}

// explain returns the failure message for a history that isn't linearizable. It replays order, the
// longest valid partial order, and compares the next operation's actual reply with the model's.
func (s *search[Req, Resp]) explain(order []int) string {
	state, placed, after := s.h.init, map[int]bool{}, "at the beginning"
	for len(order) > 0 && !s.ops[order[len(order)-1]].known {
		order = order[:len(order)-1]
	}
	for _, i := range order {
		op := s.ops[i]
		state, _ = s.h.step(state, op.request)
		placed[i], after = true, fmt.Sprintf("after %s of %s", describe(op.request), seconds(op.began))
	}
	var stuck *operation[Req, Resp]
	for i, op := range s.ops {
		if op.known && !placed[i] && (stuck == nil || op.back < stuck.back) {
			stuck = op
		}
	}
	const impure = " Model.Step gives different results for the same arguments, or modifies its state; copy maps and slices before changing them"
	if stuck == nil {
		return impure
	}
	_, want := s.h.step(state, stuck.request)
	if _, again := s.h.step(state, stuck.request); !reflect.DeepEqual(want, again) {
		return impure
	}
	return fmt.Sprintf("\n%s, from %s to %s, was answered with %s;\nthe model answers %s in the state %s, %s",
		describe(stuck.request), seconds(stuck.began), seconds(stuck.ended), describe(stuck.answer), describe(want), describe(state), after)
}

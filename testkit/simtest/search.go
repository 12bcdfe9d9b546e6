package simtest

import (
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/anishathalye/porcupine"
)

// search looks for an order of the operations on one object.
type search[Req, Resp any] struct {
	h        *History[Req, Resp]
	ops      []*operation[Req, Resp]
	steps    int
	panicked any
	stack    string // of the panic
}

// modelFailed is the panic that replaces runtime.Goexit when an assertion in Model.Step fails. Porcupine would wait
// forever for a goroutine that has exited.
type modelFailed struct{}

// position is the state of a search.
type position struct {
	state  any
	latest int64 // the last call among the operations with answers that are placed
	ended  bool  // the history is over; what is placed now never took effect
}

// candidate is an operation in a search. An unknown outcome can't be placed after a call at limit or later.
type candidate[Req, Resp any] struct {
	*operation[Req, Resp]
	limit int64
}

// candidates returns the operations for porcupine, followed by the end of the history. An operation with an unknown
// outcome takes effect before reach later ones have, or never.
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

// run reports whether there is an order. If not, it returns the longest order of some of the operations.
//
// Each unknown outcome doubles the work for all later operations. Nearly all such requests take effect soon or
// never, so the first searches assume that. Any order that they find is valid; only the last search can refute.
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
	slices.SortFunc(orders, slices.Compare) // they come from a map
	most := -1
	for _, order := range orders {
		if n := known(order); n > most {
			most, longest = n, order
		}
	}
	return false, longest
}

// step is the model as porcupine needs it. It runs on a goroutine of porcupine, while the world waits.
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
	if !op.known { // if it changes nothing here, it may as well come after the end
		return !reflect.DeepEqual(at.state, after), position{state: after, latest: at.latest}
	}
	return reflect.DeepEqual(answer, op.answer), position{state: after, latest: max(at.latest, op.call)}
}

// explain names the first operation that can't continue the longest order.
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

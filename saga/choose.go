package saga

import (
	"cmp"
	"errors"
	"fmt"
)

// rules holds the parts of the running application that a branching saga needs in order to choose
// its next step.
type rules struct {
	steps     []planned // the steps with which new sagas begin
	maxVisits int
	// holds evaluates the If function of the named step, and chosen evaluates its Choose function.
	holds  func(p progress, step string) (bool, error)
	chosen func(p progress, step string) (string, error)
}

// incompatibleError reports that the running release can't choose a saga's next step, because it
// lacks a function or can't read the state.
type incompatibleError struct{ error }

// choose decides how a branching saga that is between two steps continues. It returns the event
// that enters the next step, starts the final action or ends the saga.
func (r rules) choose(p progress) (event, error) {
	q := p.path
	if q.closing || p.reversed {
		return q.close(), nil
	}
	name, err := r.successor(p)
	if err != nil {
		return event{}, err
	}
	if name == End {
		return q.close(), nil
	}
	entered, steps, from := event{Kind: pathEntered}, q.Steps, 0
	switch {
	case name == "" && q.last != nil:
		from = indexOf(steps, q.last.Name) + 1
	case name == "":
	case indexOf(steps, name) >= 0:
		from = indexOf(steps, name)
	// The step was added after the saga began, so the saga adopts the current list of steps.
	case indexOf(r.steps, name) >= 0:
		steps, from, entered.Route = r.steps, indexOf(r.steps, name), &route{Steps: r.steps}
	default:
		return event{}, fmt.Errorf("step %q has chosen the successor %.80q, but no active step has that name; %s", q.last.Name, name, fixAndRetry)
	}
	for _, s := range steps[from:] {
		if s.Conditional {
			holds, err := r.holds(p, s.Name)
			if err != nil {
				return event{}, err
			}
			if !holds {
				continue
			}
		}
		entered.Step, entered.Visit = s.Name, q.visits(s.Name)+1
		if entered.Visit > r.maxVisits {
			return event{}, fmt.Errorf("%w: step %q has had %d; end the loop, or raise Config.MaxVisits", ErrMaxVisits, s.Name, entered.Visit-1)
		}
		return entered, nil
	}
	return q.close(), nil
}

const fixAndRetry = "correct the program and retry the saga, or compensate the saga"

// successor returns the name of the step that follows the latest visit according to its OnTimeout,
// Choose or Next. It returns "" if the saga continues with the next step in the list.
func (r rules) successor(p progress) (string, error) {
	v := p.path.last
	switch {
	case v == nil:
		return "", nil
	case v.timedOut:
		return v.OnTimeout, nil
	case v.Chooses:
		name, err := r.chosen(p, v.Name)
		return cmp.Or(name, v.Next), err
	}
	return v.Next, nil
}

// close returns the event that starts the saga's final action. If there is none, or it has already
// run, close returns the event that ends the saga.
func (q *path) close() event {
	if q.Final != "" && !q.closing {
		return event{Kind: pathEntered, Step: q.Final}
	}
	return event{Kind: pathEnded}
}

// decide is like [rules.choose], but turns errors into events: a saga that has reached MaxVisits is
// compensated, and any other error parks the saga.
func (r rules) decide(p progress, failureOf func(error) *failure) []event {
	e, err := r.choose(p)
	_, incompatible := errors.AsType[incompatibleError](err)
	switch {
	case err == nil:
		return []event{e}
	case incompatible:
		return []event{{Kind: eventIncompatible, Failure: failureOf(incompatibility(err))}}
	case errors.Is(err, ErrMaxVisits):
		return []event{{Kind: eventAborted, Failure: failureOf(err)}, {Kind: eventReversed}}
	}
	return []event{{Kind: eventParked, Failure: failureOf(err)}}
}

func incompatibility(err error) error {
	return fmt.Errorf("incompatible release: %w; the saga resumes when a compatible release runs", err)
}

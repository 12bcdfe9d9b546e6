package saga

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/troupe-go/troupe/internal/local/errclass"
	"github.com/troupe-go/troupe/internal/local/errclass/clusterclass"
)

// task is the user code that a saga runs next.
type task struct {
	run     func(ctx context.Context, now time.Time) result
	timeout time.Duration
	retry   Retry
	limited bool // it is an action or a compensation, which needs a permit
}

type result struct {
	state []byte    // nil: unchanged
	waits bool      // the task has begun a wait
	until time.Time // the end of that wait
	err   error
	// final says that there is no retry, and harmless that the attempt had no effect.
	final, harmless bool
	// succeeded says that the function has returned nil. The error is then about the new state.
	succeeded bool
}

// release has the steps of the running program, without their type of state.
type release struct {
	plan      []planned // of new sagas
	route     *route    // of new sagas; nil if they are linear
	signals   []string  // of all steps
	omittable []string  // fields of the state
	rules     rules

	state reflect.Type
	steps []step
	index map[string]int // of the steps, by name
	final step
}

func releaseOf(cfg *settings) *release {
	r := &release{omittable: omittableFields(cfg.state), state: cfg.state, steps: cfg.Steps, index: map[string]int{}, final: cfg.Finally}
	for i, s := range r.steps {
		r.index[s.Name] = i
		if !s.Inactive {
			r.plan = append(r.plan, s.planned())
		}
		if s.kind == kindSignal {
			r.signals = append(r.signals, s.Name)
		}
	}
	switch {
	case r.final.Name != "" && !r.final.Inactive:
		r.route = &route{Steps: r.plan, Final: r.final.Name}
	case slices.ContainsFunc(r.plan, planned.branches):
		r.route = &route{Steps: r.plan}
	}
	r.rules = rules{steps: r.plan, maxVisits: cmp.Or(cfg.MaxVisits, 100), holds: r.holds, chosen: r.chosen}
	return r
}

// prepare returns the task for the current step of a saga, or why this release can't continue it.
func (r *release) prepare(p progress, call Call) (task, error) {
	s, err := r.stepFor(p)
	if err != nil {
		return task{}, err
	}
	state, err := load(r.state, p.state, p.omittable)
	if err != nil {
		return task{}, err
	}
	return s.task(p, call, state)
}

// stepFor returns this release's version of the current step of a saga.
func (r *release) stepFor(p progress) (step, error) {
	want := p.step()
	i, ok := r.index[want.Name]
	switch {
	case p.closing() && r.final.Name == want.Name:
		return r.final, nil
	case p.closing():
		return step{}, fmt.Errorf("there is no final action %q", want.Name)
	case !ok:
		return step{}, fmt.Errorf("there is no step %q", want.Name)
	case r.steps[i].kind != want.Kind:
		return step{}, fmt.Errorf("the step %q is of another kind than when the saga began", want.Name)
	case p.reversed && r.steps[i].Compensate == nil:
		return step{}, fmt.Errorf("the step %q has no compensation any more", want.Name)
	case p.reversed || p.path != nil:
		return r.steps[i], nil
	}
	for _, later := range p.plan[p.at:] {
		if j, ok := r.index[later.Name]; ok && j < i {
			return step{}, fmt.Errorf("the step %q comes before %q, but came after it when the saga began", later.Name, want.Name)
		}
	}
	return r.steps[i], nil
}

func (r *release) holds(p progress, step string) (bool, error) {
	return evaluate(r, p, step, "If", r.branchingOf(step).If)
}

func (r *release) chosen(p progress, step string) (string, error) {
	return evaluate(r, p, step, "Choose", r.branchingOf(step).Choose)
}

func (r *release) branchingOf(step string) branching {
	if i, ok := r.index[step]; ok {
		return r.steps[i].branching
	}
	return branching{}
}

// evaluate calls the function in a field of a step with the state of a saga.
func evaluate[R any](r *release, p progress, step, field string, rule func(state any) R) (result R, err error) {
	if rule == nil {
		return result, incompatibleError{fmt.Errorf("there is no step %q with the function %s", step, field)}
	}
	state, err := load(r.state, p.state, p.omittable)
	if err != nil {
		return result, incompatibleError{err}
	}
	if result, err = guarded(func() (R, error) { return rule(state.value), nil }); err != nil {
		return result, fmt.Errorf("the function %s of step %q has failed; %s: %s", field, step, fixAndRetry, err.Error())
	}
	return result, nil
}

// task returns what the step has to do in a saga.
func (s step) task(p progress, call Call, state *loaded) (t task, err error) {
	t = task{timeout: s.timeout(), retry: s.Retry, limited: s.kind == kindAction}
	do := s.Do
	switch {
	case p.undoing():
		do = s.Compensate
	case s.kind == kindSignal && p.signalled():
		value, _ := p.signal()
		apply, err := s.receive(value)
		if err != nil {
			return t, fmt.Errorf("the stored signal %q is of another type: %w", s.Name, err)
		}
		do = func(_ context.Context, _ Call, state any) error { return Permanent(apply(state)) }
	case s.kind != kindAction:
		t.run = func(_ context.Context, now time.Time) result {
			until := s.until(now, state.value)
			return result{until: until, waits: s.kind == kindSignal || until.After(now)}
		}
		return t, nil
	}
	t.run = func(ctx context.Context, _ time.Time) (r result) {
		r.err = do(ctx, call, state.value)
		if r.err != nil {
			r.final = isPermanent(r.err)
			r.harmless = r.final && clusterclass.Of(r.err) != errclass.InDoubt
			return r
		}
		r.state, r.err = state.changed()
		r.final, r.succeeded = r.err != nil, true
		return r
	}
	return t, nil
}

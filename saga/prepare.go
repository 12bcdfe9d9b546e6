package saga

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"
)

// task is the user code that a saga runs next.
type task struct {
	run     func(ctx context.Context, now time.Time) result
	timeout time.Duration
	retry   Retry
	limited bool // the task counts towards Config.MaxConcurrentSteps

	limit    *Limit // the limit whose permit the task needs, or nil
	limitKey func() string
	fanOut   *fanOut // nil unless the task runs parallel branches
}

// result is the outcome of one attempt of a step.
type result struct {
	state []byte    // the saga's new state as JSON; nil if unchanged
	waits bool      // the step starts a sleep or a wait for a signal
	until time.Time // when the step's sleep or wait ends; zero for never
	err   error
	// final is set if the failed attempt must not be retried. harmless is set if the attempt
	// certainly had no effect.
	final, harmless bool
	// succeeded is set if the step's function returned nil. If err is set too, the new state
	// couldn't be encoded.
	succeeded bool
	panicked  error // a panic of the step or one of its branches, for the log
}

// release holds a saga type's steps as the running version of the application defines them, in
// non-generic form. Stored sagas may have begun with different steps.
type release struct {
	plan      []planned // the steps with which new sagas begin
	route     *route    // definition that new branching sagas store; nil if linear
	signals   []string  // names of the signals that any step awaits
	omittable []string  // state fields that JSON omits when they are zero
	limits    []string  // names of the limits that any step uses
	rules     rules

	state reflect.Type
	steps []step
	index map[string]int // position of each step in steps, by name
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
	for _, s := range append(slices.Clip(r.steps), r.final) {
		if s.Limit != nil {
			r.limits = append(r.limits, s.Limit.Name())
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

// prepare returns the task that runs the saga's current step. It returns an error if the running
// release is incompatible with the saga's stored steps or state.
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

// evaluate calls rule, the If or Choose function of a step, with the saga's state. step and field
// name the function in error messages. A panic is returned as an error.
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

// task returns the code to run for s in a saga with the progress p: the action, the compensation,
// the start of a wait, or the handling of a received signal.
func (s step) task(p progress, call Call, state *loaded) (t task, err error) {
	t = task{timeout: s.timeout(), retry: s.Retry, limited: !s.kind.waits(), limit: s.Limit}
	if s.Limit != nil {
		t.limitKey = s.limitKeyOf(state)
	}
	do := s.Do
	switch {
	case s.kind == kindParallel:
		return s.parallelTask(t, p, call, state)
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
	t.run = func(ctx context.Context, _ time.Time) result { return do.run(ctx, call, state) }
	return t, nil
}

// parallelTask completes the task t for a step that [All] has created.
func (s step) parallelTask(t task, p progress, call Call, state *loaded) (task, error) {
	f, err := newFanOut(s.parallel, p, state)
	if p.undoing() {
		t.run = func(ctx context.Context, _ time.Time) result { return s.Compensate.run(ctx, call, f.forCompensation()) }
	} else {
		t.run, t.fanOut = func(ctx context.Context, _ time.Time) result { return f.run(ctx, call) }, f
	}
	return t, err
}

func (s step) limitKeyOf(state *loaded) func() string {
	return func() string {
		if s.LimitKey == nil {
			return ""
		}
		return s.LimitKey(state.value)
	}
}

func (do action) run(ctx context.Context, call Call, state *loaded) (r result) {
	r.err = do(ctx, call, state.value)
	if r.err != nil {
		r.final = isPermanent(r.err)
		r.harmless = r.final && !mayHaveTakenEffect(r.err)
		return r
	}
	r.state, r.err = state.changed()
	r.final, r.succeeded = r.err != nil, true
	return r
}

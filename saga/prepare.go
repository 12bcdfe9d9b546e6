package saga

import (
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/troupe-go/troupe/internal/local/errclass"
	"github.com/troupe-go/troupe/internal/local/errclass/clusterclass"
)

// task is the user code that a saga runs next.
type task struct {
	run     func(ctx context.Context, now time.Time) result
	timeout time.Duration
	retry   Retry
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
	signals   []string  // of all steps
	omittable []string  // fields of the state
	// prepare returns the task for the current step of a saga, or why this release can't continue it.
	prepare func(p progress, call Call) (task, error)
}

func releaseOf(typ reflect.Type, steps []step) release {
	r, index := release{omittable: omittableFields(typ)}, map[string]int{}
	for i, s := range steps {
		index[s.Name] = i
		if !s.Inactive {
			r.plan = append(r.plan, planned{Name: s.Name, Kind: s.kind, Compensates: s.Compensate != nil})
		}
		if s.kind == kindSignal {
			r.signals = append(r.signals, s.Name)
		}
	}
	r.prepare = func(p progress, call Call) (task, error) {
		want := p.step()
		i, ok := index[want.Name]
		switch {
		case !ok:
			return task{}, fmt.Errorf("there is no step %q", want.Name)
		case steps[i].kind != want.Kind:
			return task{}, fmt.Errorf("the step %q is of another kind than when the saga began", want.Name)
		case p.reversed && steps[i].Compensate == nil:
			return task{}, fmt.Errorf("the step %q has no compensation any more", want.Name)
		}
		for _, later := range p.plan[p.at:] {
			if j, ok := index[later.Name]; ok && j < i && !p.reversed {
				return task{}, fmt.Errorf("the step %q comes before %q, but came after it when the saga began", later.Name, want.Name)
			}
		}
		state, err := load(typ, p.state, p.omittable)
		if err != nil {
			return task{}, err
		}
		return steps[i].task(p, call, state)
	}
	return r
}

// task returns what the step has to do in a saga.
func (s step) task(p progress, call Call, state *loaded) (t task, err error) {
	t = task{timeout: s.timeout(), retry: s.Retry}
	do := s.Do
	switch {
	case p.reversed:
		do = s.Compensate
	case s.kind == kindSignal && p.signalled():
		apply, err := s.receive(p.signals[s.Name])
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

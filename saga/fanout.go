package saga

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/failure/callback"
)

// fanOut is one attempt of a step that [All] has created.
type fanOut struct {
	branches []branch
	state    *loaded

	// The entity sets these two fields before the attempt begins. notify tells it that there is a
	// new result.
	sys    *actor.System
	notify func()

	mu      sync.Mutex
	results []branchRecord // results of the branches that have succeeded, in earlier attempts and then in this one
	refusal error          // the first Permanent error, which has ended the other branches
}

// branchEnded is the message that tells a saga's entity to store the new results of its attempt.
type branchEnded struct{}

// newFanOut prepares the current step of the saga with the progress p. It fails if this release
// can't apply a stored result, or lacks a branch that the compensation must undo.
func newFanOut(branches []branch, p progress, state *loaded) (*fanOut, error) {
	f := &fanOut{branches: branches, state: state, results: p.branchResults()}
	for _, r := range f.results {
		i := slices.IndexFunc(branches, func(b branch) bool { return b.name == r.Name })
		switch {
		case i < 0 && (r.Result != nil || r.Required):
			return nil, fmt.Errorf("the step %q has no branch %q, whose result is stored; declare that branch again, as Inactive if it must no longer run",
				p.step().Name, r.Name)
		case r.Result != nil:
			if _, err := load(branches[i].result, r.Result, nil); err != nil {
				return nil, fmt.Errorf("the stored result of the branch %q is of another type: %w", r.Name, err)
			}
		}
	}
	if !p.undoing() {
		return f, nil
	}
	for _, name := range p.branchesBegun() {
		if !slices.ContainsFunc(branches, func(b branch) bool { return b.name == name }) {
			return nil, fmt.Errorf("the step %q has no branch %q, which may have had an effect; declare that branch again as Inactive, and undo it in the step's compensation",
				p.step().Name, name)
		}
	}
	return f, nil
}

// run runs the active branches that have no result, and waits until all have returned. A failure is
// never harmless, because some branches may have had an effect.
func (f *fanOut) run(ctx context.Context, call Call) result {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	pending := slices.DeleteFunc(slices.Clone(f.branches), func(b branch) bool { return b.inactive || indexOfResult(f.results, b.name) >= 0 })
	outcomes := make([]result, len(pending))
	_ = await.Each(f.sys, len(pending), len(pending), func(i int) error { // never fails
		outcomes[i] = failedBranch(pending[i], result{err: callback.ErrGoexit})
		outcomes[i] = failedBranch(pending[i], f.runBranch(ctx, call, pending[i]))
		if outcomes[i].final && !outcomes[i].succeeded {
			f.refuse(outcomes[i].err)
			cancel(fmt.Errorf("the branch %q has failed permanently", pending[i].name))
		}
		return nil
	})
	r := result{err: f.refusal, succeeded: true}
	for _, o := range outcomes {
		r.err, r.panicked = cmp.Or(r.err, o.err), cmp.Or(r.panicked, o.panicked)
		r.final, r.succeeded = r.final || o.final, r.succeeded && o.succeeded
	}
	if r.err == nil {
		r.state, r.err = f.merge(f.state)
		r.final = r.err != nil
	}
	return r
}

// failedBranch adds the name of b to the error of its outcome r, if there is one.
func failedBranch(b branch, r result) result {
	if r.err != nil {
		r.err = fmt.Errorf("branch %q: %w", b.name, r.err)
	}
	return r
}

func (f *fanOut) runBranch(ctx context.Context, call Call, b branch) (r result) {
	call.Key = call.BranchKey(b.name)
	state, returned := reflect.New(reflect.TypeOf(f.state.value).Elem()).Interface(), false
	value, err := guarded(func() (value any, err error) {
		if err = decode(f.state.stored, state); err == nil {
			value, err = b.do(ctx, call, state)
		}
		returned = true
		return value, err
	})
	switch {
	case !returned:
		return result{err: err, panicked: err}
	case err != nil:
		return result{err: err, final: isPermanent(err)}
	}
	stored, err := encode(value, maxState)
	if err == nil {
		f.mu.Lock()
		f.results = append(f.results, branchRecord{Name: b.name, Result: stored, Required: true})
		f.mu.Unlock()
		f.notify()
	}
	return result{err: err, final: err != nil, succeeded: true}
}

func (f *fanOut) refuse(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.refusal = cmp.Or(f.refusal, err)
}

// merge applies the results to state, in the order of the branches, and returns the state's new
// encoding like [loaded.changed]. It decodes even the results of this attempt from their stored
// form, so that the state is the same with and without a crash.
func (f *fanOut) merge(state *loaded) ([]byte, error) {
	for _, b := range f.branches {
		i := indexOfResult(f.results, b.name)
		if i < 0 || f.results[i].Result == nil || b.apply == nil {
			continue
		}
		value := reflect.New(b.result).Interface()
		_, err := guarded(func() (any, error) {
			err := decode(f.results[i].Result, value)
			if err == nil {
				b.apply(state.value, value)
			}
			return nil, err
		})
		if err != nil {
			return nil, fmt.Errorf("the result of the branch %q can't be applied: %s", b.name, err.Error())
		}
	}
	return state.changed()
}

// forCompensation returns the state with the stored results applied. If that state couldn't be
// stored, it returns the one from before the step, so that the compensation can still succeed.
func (f *fanOut) forCompensation() *loaded {
	merged := *f.state
	merged.value = reflect.New(reflect.TypeOf(merged.value).Elem()).Interface()
	merged.foreign = maps.Clone(merged.foreign)
	if err := decode(merged.stored, merged.value); err != nil {
		return f.state
	}
	if _, err := f.merge(&merged); err != nil {
		return f.state
	}
	return &merged
}

// runningBranches returns the branches of the running attempt, or nil if there are none.
func (e *entity) runningBranches() *fanOut {
	if e.attempt == nil {
		return nil
	}
	return e.attempt.fanOut
}

// unrecordedBranches returns the event to store before an attempt runs the branches of f, or nil if
// none is needed. f may be nil. A branch that fails or is interrupted stores no result, so only this
// event shows that the step's compensation has to undo it.
func (p progress) unrecordedBranches(f *fanOut) []event {
	if f == nil || !p.step().Compensates {
		return nil
	}
	var names []string
	recorded := p.branchesBegun()
	for _, b := range f.branches {
		if !b.inactive && !slices.Contains(recorded, b.name) {
			names = append(names, b.name)
		}
	}
	if names == nil {
		return nil
	}
	return []event{{Kind: eventBranchesBegun, Step: p.step().Name, Begun: names}}
}

// unstoredResults returns an event for each result in f that the saga hasn't stored. f may be nil.
func (e *entity) unstoredResults(f *fanOut) (events []event) {
	if f == nil {
		return nil
	}
	stored := e.branchResults()
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range f.results {
		if indexOfResult(stored, r.Name) < 0 {
			events = append(events, event{Kind: eventBranchDone, Step: e.step().Name, Branch: &r})
		}
	}
	return events
}

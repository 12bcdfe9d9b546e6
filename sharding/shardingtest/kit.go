package shardingtest

import (
	"errors"
	"fmt"
	"testing"

	"github.com/troupe-go/troupe/internal/storage/fidelity"
	"github.com/troupe-go/troupe/sharding"
)

// StateStore runs the conformance tests for an implementation of [sharding.StateStore]. open must
// return an empty store every time it is called.
//
// state returns a new state for each n from 1 on. The states must be equal for equal n, and differ
// otherwise. No n is used for two ids of one store, so the store may have unique columns. When states are
// compared, time zones don't count, and an empty slice or map equals nil.
func StateStore[S any](t testing.TB, open func(t testing.TB) sharding.StateStore[S], state func(n int) *S) {
	t.Helper()
	for _, c := range []struct {
		rule string
		test func(*trial[S])
	}{
		{"an id that was never saved has no state and no version", (*trial[S]).unknownID},
		{"states come back as they were saved", (*trial[S]).unchangedStates},
		{"a state with only zero values is no deletion", (*trial[S]).zeroState},
		{"a save must name the stored version", (*trial[S]).conflicts},
		{"a version for an id that was never saved is a conflict", (*trial[S]).versionOfUnknownID},
		{"a deletion removes the state and has a version", (*trial[S]).deletion},
		{"a version is not used again when an earlier state returns", (*trial[S]).returningState},
		{"a version is not used again after a deletion", (*trial[S]).versionsAfterDeletion},
		{"ids that look alike are different ids", (*trial[S]).independentIDs},
		{"an id that is not text is refused or kept apart", (*trial[S]).binaryIDs},
		{"a failed call is not reported as a result", (*trial[S]).endedContext},
		{"one of several concurrent saves wins", (*trial[S]).racingSaves},
		{"a load during saves returns a state with its own version", (*trial[S]).loadsDuringSaves},
		{"the store accepts as many concurrent calls as a host makes", (*trial[S]).fullConcurrency},
	} {
		run(t, c.rule, func(t testing.TB) { c.test(&trial[S]{TB: t, store: open(t), state: state}) })
	}
}

// run runs f as a subtest if t supports subtests.
func run(t testing.TB, name string, f func(t testing.TB)) {
	t.Helper()
	if t, ok := t.(*testing.T); ok {
		t.Run(name, func(t *testing.T) { f(t) })
		return
	}
	t.Logf("checking: %s", name)
	f(t)
}

// trial is one check of one store.
type trial[S any] struct {
	testing.TB
	store   sharding.StateStore[S]
	state   func(n int) *S
	checker fidelity.Checker
}

// The checks refer to states by their numbers. These two numbers are never passed to the caller's function.
const (
	none = 0  // nil, which stands for a deletion or for an id that was never saved
	zero = -1 // the zero value of the state's type
)

// value returns a new state with the number n, so that no store can change what a check expects.
func (t *trial[S]) value(n int) *S {
	switch n {
	case none:
		return nil
	case zero:
		return new(S)
	}
	return t.state(n)
}

// save calls the store's Save, and turns an empty version into an error, as Troupe does.
func (t *trial[S]) save(id string, n int, version string) (next string, err error) {
	next, err = t.store.Save(t.Context(), id, t.value(n), version)
	if err == nil && next == "" {
		err = errors.New("it has returned an empty version")
	}
	return next, err
}

func (t *trial[S]) mustSave(id string, n int, version string) (next string) {
	t.Helper()
	next, err := t.save(id, n, version)
	if err != nil {
		t.Fatalf("save of %q over version %q: %v", id, version, err)
	}
	return next
}

func (t *trial[S]) wantConflict(id string, n int, version string) {
	t.Helper()
	if _, err := t.save(id, n, version); !errors.Is(err, sharding.ErrConflict) {
		t.Fatalf("save of %q over version %q, which the store doesn't have: got error %v, want sharding.ErrConflict", id, version, err)
	}
}

func (t *trial[S]) wantStored(id string, n int, version string) {
	t.Helper()
	state, found, err := t.store.Load(t.Context(), id)
	if err == nil {
		err = t.compare(state, n)
	}
	if err != nil {
		t.Fatalf("load of %q: %v", id, err)
	}
	if found != version {
		t.Fatalf("load of %q: got version %q, want %q", id, found, version)
	}
}

// compare returns an error unless got equals the state with the number n.
func (t *trial[S]) compare(got *S, n int) error {
	switch {
	case got == nil && n == none:
		return nil
	case got == nil:
		return errors.New("got nil, want the saved state")
	case n == none:
		return errors.New("got a state, want nil")
	}
	if err := t.checker.Compare(nil, fidelity.Adapted, t.value(n), got); err != nil {
		return fmt.Errorf("got another state than the saved one: %w", err)
	}
	return nil
}

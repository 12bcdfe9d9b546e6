package persistencetest

import (
	"testing"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/storage/fidelity"
	"github.com/troupe-go/troupe/persistence"
)

// SurvivesSnapshot fails the test unless a snapshot of each of the states would restore that state.
// An actor refuses to save any other snapshot, and then deletes no old events. Most tests store too few
// events to cause a snapshot, so pass the results of [Play] or [Replay] here. adapters may be nil.
func SurvivesSnapshot[S any](t testing.TB, reg *codec.Registry, adapters *persistence.Adapters, states ...S) {
	t.Helper()
	var checker fidelity.Checker
	for i, state := range states {
		survivesSnapshot(t, &checker, reg, adapters, i, state)
	}
}

func survivesSnapshot(t testing.TB, checker *fidelity.Checker, reg *codec.Registry, adapters *persistence.Adapters, index int, state any) {
	t.Helper()
	scope, level := codec.Scope{Registry: reg}, fidelity.Encoded
	if adapters != nil {
		level = fidelity.Adapted
	}
	var decoded any
	name, payload, err := adapters.Encode(scope, state)
	if err == nil {
		decoded, err = adapters.DecodeSnapshot(scope, persistence.Snapshot{Name: name, Payload: payload})
	}
	if err != nil {
		t.Errorf("state %d can't be stored in a snapshot: %v", index, err)
	} else if err := checker.Compare(reg, level, state, decoded); err != nil {
		t.Errorf("a snapshot of state %d would restore another state, in which %v; %s", index, err, fidelity.Remedy)
	}
}

package service

import (
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/persistence"
)

// checkSnapshots returns an error if the type's snapshots would omit a field of its state. Each actor
// checks that too, but the mistake should stop the node's start instead of every request.
func (s *StoredType) checkSnapshots(sys *actor.System) error {
	if s.Config.SnapshotEvery == 0 {
		return nil
	}
	check := func() error {
		return persistence.New[any, any, any](nil, s.Config).(states.SnapshotChecker).CheckSnapshotType(sys, s.state)
	}
	if _, err := sys.Registry().OfType(s.state); err == nil {
		return check()
	}
	// The encoding isn't known yet, because the program may register the state later in its setup. Only a
	// singleton has an ID, so the key differs even if an entity type has the same name.
	return component.Put(sys, s.name+"/"+s.Config.ID, lateSnapshotCheck{s.name, check})
}

// lateSnapshotCheck is the check of a state that wasn't registered when its entities were declared.
type lateSnapshotCheck struct {
	name string // name of the entity type or the singleton
	run  func() error
}

// checkLateSnapshots runs those checks. Call it after the program's setup.
func checkLateSnapshots(sys *actor.System) error {
	for _, check := range component.All[lateSnapshotCheck](sys) {
		if err := check.run(); err != nil {
			return fmt.Errorf("the state of %q: %w", check.name, err)
		}
	}
	return nil
}

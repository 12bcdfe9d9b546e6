package persistence

import (
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/actors/mistake"
	"github.com/troupe-go/troupe/internal/storage/fidelity"
)

// A recovery from a snapshot must result in the same state as a replay of the events. This file checks
// that, with package fidelity: the type of the state at the start, and each state before it is saved.

// checkSnapshotType returns an error if the entity saves snapshots regularly, and they would lack a field
// of the type state. It accepts a type that isn't registered, and one that an adapter converts, because
// the adapter may restore the field.
func (s *storage) checkSnapshotType(state reflect.Type) error {
	if s.cfg.SnapshotEvery <= 0 || s.cfg.partial() || s.cfg.Adapters.writes(state) {
		return nil
	}
	registered, err := s.sys.Registry().OfType(state)
	if err != nil || s.cfg.Adapters.reads(registered.Name()) {
		return nil
	}
	if field := s.counts.fidelity.OmittedField(s.sys.Registry(), state); field != "" {
		return fmt.Errorf("%w: SnapshotEvery is set, but snapshots omit the field %s, so a recovery would lose its value: "+
			"export the field and remove its tag \"-\", or add the tag `troupe:\"lossy\"` if the program rebuilds the value, as with a cache", ErrInvalid, field)
	}
	return nil
}

// checkSnapshotTypeIn is like [storage.checkSnapshotType], for an actor that is never started.
//
//go:noinline
func (s *storage) checkSnapshotTypeIn(sys *actor.System, state reflect.Type) error {
	s.sys, s.counts = sys, countsOf(sys)
	return s.checkSnapshotType(state)
}

// changedStateError reports that a snapshot wouldn't restore the state from which it was made.
type changedStateError struct{ differences error }

func (e *changedStateError) Error() string {
	return "the snapshot isn't stored, because it would restore another state, in which " + e.differences.Error() + "; " + fidelity.Remedy
}

// checkSnapshot returns an error if snap, the encoding of state, wouldn't restore that state. If it has
// had to decode snap, it also returns the result, which spares [archive.save] that work.
func (s *storage) checkSnapshot(state statePointer, snap Snapshot) (decoded any, _ error) {
	original, level := valueOf(state), fidelity.Encoded
	if s.cfg.Adapters.reads(snap.Name) || s.cfg.Adapters.writes(reflect.TypeOf(original)) {
		level = fidelity.Adapted
	} else if !s.counts.fidelity.MayChange(s.sys.Registry(), original) {
		return nil, nil
	}
	return s.compareSnapshot(level, original, snap)
}

// compareSnapshot decodes snap, and returns the result if it equals original.
func (s *storage) compareSnapshot(level fidelity.Level, original any, snap Snapshot) (decoded any, _ error) {
	decoded, err := s.cfg.Adapters.decodeOne(s.sys.Scope(), snap.Name, snap.Payload)
	if err != nil {
		return nil, unreadable(fmt.Errorf("snapshot of event %d: %w", snap.Seq, err))
	}
	if _, ok := s.behaviour.asState(decoded); !ok {
		return decoded, nil // archive.read refuses it, with a better explanation
	}
	if err := s.counts.fidelity.Compare(s.sys.Registry(), level, original, decoded); err != nil {
		return nil, &changedStateError{err}
	}
	return decoded, nil
}

func unreadable(cause error) error {
	return fmt.Errorf("it could not be read again, so it isn't stored: %w", cause)
}

func valueOf(state statePointer) any { return reflect.ValueOf(state).Elem().Interface() }

// lossReportLasts is how long the doctor still reports a lossy snapshot after its entity has stopped. An
// entity that is usually passivated would otherwise go unnoticed. The report can't last for good, because
// the entity may save its next snapshot on another node.
const lossReportLasts = 10 * time.Minute

// reportCheck informs the doctor and the test kits of err, the result of checking a snapshot. A warning
// isn't enough, because the entity works as usual while its journal grows and keeps old data.
func (s *snapshotter) reportCheck(ctx *actor.Context, err error) {
	store := s.store
	changed, ok := errors.AsType[*changedStateError](err)
	// An entity that takes no snapshots only tries to replace an outdated one, and loses nothing if it can't.
	if !ok || !store.takesSnapshots() {
		if err == nil {
			s.withdrawLoss()
		}
		return
	}
	store.counts.mistakes.Fail(mistake.LossySnapshot, store.behaviour.signature().state,
		"%q saves no snapshots, and so deletes no old events: %v", store.cfg.ID, err)
	s.withdrawLoss()
	board := component.FaultsOf(store.sys)
	store.counts.hasLossySnapshots.Store(true)
	board.Set(component.LossySnapshot, store.cfg.ID, changed.differences)
	s.cancelLossExpiry = access.Turn(ctx).Incarnation().OnEnd(func(bool, error) {
		board.SetUntil(component.LossySnapshot, store.cfg.ID, changed.differences, store.sys.Clock().Now().Add(lossReportLasts))
	})
}

// withdrawLoss ends the doctor's report of the entity, even if an earlier incarnation has made it.
func (s *snapshotter) withdrawLoss() {
	if !s.store.counts.hasLossySnapshots.Load() {
		return
	}
	if s.cancelLossExpiry != nil {
		s.cancelLossExpiry()
		s.cancelLossExpiry = nil
	}
	component.FaultsOf(s.store.sys).Set(component.LossySnapshot, s.store.cfg.ID, nil)
}

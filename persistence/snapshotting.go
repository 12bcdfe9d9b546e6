package persistence

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
)

// snapshotter is the part of an [entity] that saves snapshots in the background, one at a time. A snapshot that falls
// due in between is skipped.
type snapshotter struct {
	store  *storage
	kept   []uint64 // snapshots that are known to be stored, oldest first
	erased uint64   // a snapshot up to this event has data that was deleted meanwhile
	saving bool
	omissions
}

// newSnapshotter returns the snapshotter after a recovery from the snapshot with a number; 0 for none.
func newSnapshotter(store *storage, snapshot uint64, omitted omissions) snapshotter {
	s := snapshotter{store: store, omissions: omitted}
	if snapshot > 0 {
		s.kept = []uint64{snapshot}
	}
	return s
}

// apply notes the unknown fields in stored events that a replica has got from a newer release.
func (s *snapshotter) apply(stored []Event) {
	if s.store.cfg.Snapshots == nil || !s.store.isReplica() {
		return
	}
	for _, e := range stored {
		s.ignored = s.store.addUnknown(s.ignored, e.Name, e.Payload)
	}
}

// applyDeletion forgets the snapshots up to an event.
func (s *snapshotter) applyDeletion(to uint64) {
	s.erased, s.kept, s.omissions = to, nil, omissions{}
}

// due reports whether to save a snapshot after a command whose events have moved the last number from before to after.
func (s *snapshotter) due(before, after uint64, state statePointer, events []any) bool {
	if s.saving {
		return false
	}
	if every := uint64(s.store.cfg.SnapshotEvery); every > 0 && before/every != after/every {
		return true
	}
	return s.store.behaviour.snapshotAfter(state, events)
}

// warnOfIgnored logs that events are no longer deleted.
func (s *snapshotter) warnOfIgnored(ctx *actor.Context) {
	if s.store.cfg.DeleteEvents && !s.unchecked {
		s.store.logFields(ctx, zerolog.WarnLevel, s.ignored,
			"stored data has a field that this release lacks, so the events of such entities aren't deleted; "+unknownHelp)
	}
}

// snapshotParts is what the other parts of an entity store in a snapshot.
type snapshotParts struct {
	outcomes  []outcome
	remembers bool // the actor remembers commands
}

// around returns the stored form of a snapshot whose state lacks the effect of the omitted fields.
func (p snapshotParts) around(snap Snapshot, omitted omissions) Snapshot {
	outcomes := p.outcomes
	if records := omitted.records(); len(records) > 0 {
		outcomes = append(records, outcomes...)
	}
	if !p.remembers && outcomes == nil {
		return snap
	}
	return wrap(snap, outcomes)
}

// errErased is why a snapshot isn't kept.
var errErased = errors.New("the actor has deleted its data meanwhile")

// save encodes the state after the event seq at once, so that commands can change the state while the snapshot is
// stored. It calls ended on a turn of the actor.
func (s *snapshotter) save(ctx *actor.Context, seq uint64, state statePointer, parts snapshotParts, ended func(error)) {
	store := s.store
	snap, err := store.encodeSnapshot(state, seq)
	if err != nil {
		ended(err)
		return
	}
	snap.Time = ctx.Now()
	s.saving = true
	if !s.unchecked {
		s.storeInBackground(ctx, parts.around(snap, s.omissions), ended)
		return
	}
	listed := s.ignored
	check := timed(store, func(l *idleTimeout) (ignoredFields, error) { return archive{store}.checkIgnored(l, listed, seq) })
	actor.Go(ctx, check, func(ignored ignoredFields, err error) {
		if err == nil && seq <= s.erased {
			err = errErased
		}
		if err != nil {
			s.saving = false
			ended(err)
			return
		}
		s.omissions = s.checked(ignored)
		s.warnOfIgnored(ctx)
		s.storeInBackground(ctx, parts.around(snap, s.omissions), ended)
	})
}

// encodeSnapshot returns the snapshot of the state after the event seq, without its time.
func (s *storage) encodeSnapshot(state statePointer, seq uint64) (Snapshot, error) {
	name, payload, err := s.cfg.Adapters.Encode(s.sys.Scope(), reflect.ValueOf(state).Elem().Interface())
	if err != nil {
		return Snapshot{}, fmt.Errorf("encode snapshot: %w", err)
	}
	payload = s.counts.layouts.Mark(s.sys.Registry(), name, payload, SnapshotMax)
	return Snapshot{PersistenceID: s.cfg.ID, Seq: seq, Epoch: s.cfg.Epoch, Name: name, Payload: payload}, nil
}

// storeInBackground completes save. If the data was deleted meanwhile, it deletes the snapshot too.
func (s *snapshotter) storeInBackground(ctx *actor.Context, snap Snapshot, ended func(error)) {
	store, kept := s.store, s.kept
	work := timed(store, func(l *idleTimeout) ([]uint64, error) { return archive{store}.save(l, snap, kept) })
	actor.Go(ctx, work, func(kept []uint64, err error) {
		s.saving, s.kept = false, kept
		if snap.Seq > s.erased {
			ended(err)
			return
		}
		actor.Go(ctx, store.erasure(s.erased), func(_ any, err error) { ended(errors.Join(errErased, err)) })
	})
}

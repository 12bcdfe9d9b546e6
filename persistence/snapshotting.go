package persistence

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
)

// snapshotter is the part of an [entity] that saves snapshots in the background, one at a time. A
// snapshot that falls due in between is skipped.
type snapshotter struct {
	store  *storage
	kept   []uint64 // sequence numbers of the snapshots known to be stored, oldest first
	erased uint64   // sequence number up to which the data is erased; no snapshot of it may remain
	saving bool
	omissions
}

// newSnapshotter returns the snapshotter for an entity that has just recovered. snapshot is the
// sequence number of the snapshot used, or 0, and omitted lists the unknown fields that the
// recovery ignored.
func newSnapshotter(store *storage, snapshot uint64, omitted omissions) snapshotter {
	s := snapshotter{store: store, omissions: omitted}
	if snapshot > 0 {
		s.kept = []uint64{snapshot}
	}
	return s
}

// apply records the unknown fields of newly stored events, so that snapshots can list them. Only a
// replica (package replicated) can store such events, when it receives them from a newer release.
func (s *snapshotter) apply(stored []Event) {
	if s.store.cfg.Snapshots == nil || !s.store.isReplica() {
		return
	}
	for _, e := range stored {
		s.ignored = s.store.addUnknown(s.ignored, e.Name, e.Payload)
	}
}

// applyDeletion records that the entity has erased its data up to the sequence number to, and
// forgets its snapshots.
func (s *snapshotter) applyDeletion(to uint64) {
	s.erased, s.kept, s.omissions = to, nil, omissions{}
}

// due reports whether to save a snapshot after a command. before and after are the entity's
// sequence numbers before and after the command's append.
func (s *snapshotter) due(before, after uint64, state statePointer, events []any) bool {
	if s.saving {
		return false
	}
	if every := uint64(s.store.cfg.SnapshotEvery); every > 0 && before/every != after/every {
		return true
	}
	return s.store.behaviour.snapshotAfter(state, events)
}

// warnOfIgnored logs a warning if Config.DeleteEvents is suspended because stored data has fields
// that the running release lacks.
func (s *snapshotter) warnOfIgnored(ctx *actor.Context) {
	if s.store.cfg.DeleteEvents && !s.unchecked {
		s.store.logFields(ctx, zerolog.WarnLevel, s.ignored,
			"stored data has a field that this release lacks, so the events of such entities aren't deleted; "+unknownHelp)
	}
}

// snapshotParts holds the bookkeeping records that a snapshot stores besides the state: remembered
// commands, feed positions and reminder tokens.
type snapshotParts struct {
	outcomes  []outcome
	remembers bool // whether Config.RememberCommands is set
}

// around returns a copy of snap whose payload also contains the bookkeeping records of p, and the
// list omitted. That list names the unknown fields that were ignored when the state was built.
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

// errErased reports that a snapshot was discarded, because the entity deleted its data while the
// snapshot was being saved.
var errErased = errors.New("the actor has deleted its data meanwhile")

// save stores a snapshot of state at the sequence number seq in the background, and calls ended
// with the result on a turn of the actor. It encodes the state before it returns, so later commands
// may change the state.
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

// storeInBackground writes snap on another goroutine, and calls ended with the result. If the
// entity deleted its data during the write, storeInBackground erases the snapshot again.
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

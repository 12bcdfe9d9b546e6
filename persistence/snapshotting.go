package persistence

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// snapshotDue reports whether to save a snapshot after the events of a command, before which the
// last event had the number before.
func (a *eventSourced[S, C, E]) snapshotDue(before uint64, events []E) bool {
	if every := uint64(a.cfg.SnapshotEvery); every > 0 && before/every != a.seq/every {
		return true
	}
	s, ok := a.hooks.(Snapshotter[S, E])
	return ok && slices.ContainsFunc(events, func(event E) bool { return s.SnapshotAfter(a.state, event) })
}

// saveSnapshot encodes the state at once and stores it in the background, so that commands
// can change the state meanwhile. Only one snapshot is saved at a time; one that falls due
// in between is skipped.
func (a *eventSourced[S, C, E]) saveSnapshot(ctx *actor.Context) {
	if a.cfg.partial() || a.erasingTo(ctx.System()) > 0 {
		return
	}
	sys := ctx.System()
	name, payload, err := a.cfg.Adapters.Encode(sys.Scope(), a.state)
	if err != nil {
		a.snapshotEnded(ctx, a.seq, fmt.Errorf("encode snapshot: %w", err))
		return
	}
	payload = countsOf(sys).layouts.Mark(sys.Registry(), name, payload, SnapshotMax)
	snap := pendingSnapshot{
		Snapshot: Snapshot{PersistenceID: a.cfg.ID, Seq: a.seq, Epoch: a.cfg.Epoch, Name: name, Payload: payload, Time: ctx.Now()},
		outcomes: a.window.all(), remembers: a.window != nil,
	}
	if len(a.positions) > 0 {
		snap.outcomes = append(snap.outcomes, a.positions.record())
	}
	if len(a.reminders) > 0 || a.cfg.Reminders != (Reminders{}) {
		snap.outcomes = append(snap.outcomes, a.reminders.record())
	}
	a.saving = true
	if !a.unchecked {
		a.storeInBackground(ctx, snap.listing(a.ignored))
		return
	}
	listed := a.ignored
	actor.Go(ctx, func(c context.Context) (ignoredFields, error) {
		return attempt(c, sys, a.cfg.writeTimeout(), func(l *idleTimeout) (ignoredFields, error) { return a.checkIgnored(l, sys, listed, snap.Seq) })
	}, func(ignored ignoredFields, err error) {
		if err == nil && snap.Seq <= a.erased {
			err = errErased
		}
		if err != nil {
			a.saving = false
			a.snapshotEnded(ctx, snap.Seq, err)
			return
		}
		a.ignored, a.unchecked = ignored, false
		a.warnOfIgnored(ctx)
		a.storeInBackground(ctx, snap.listing(ignored))
	})
}

// pendingSnapshot is an encoded state, and what is stored with it.
type pendingSnapshot struct {
	Snapshot
	outcomes  []outcome
	remembers bool // the actor remembers commands
}

// listing returns the stored form of a snapshot whose state lacks the effect of the ignored fields.
func (p pendingSnapshot) listing(ignored ignoredFields) Snapshot {
	outcomes := p.outcomes
	if len(ignored) > 0 {
		outcomes = append([]outcome{ignored.record()}, outcomes...)
	}
	if !p.remembers && outcomes == nil {
		return p.Snapshot
	}
	return wrap(p.Snapshot, outcomes)
}

// storeInBackground completes saveSnapshot.
func (a *eventSourced[S, C, E]) storeInBackground(ctx *actor.Context, snap Snapshot) {
	sys, kept := ctx.System(), a.kept
	actor.Go(ctx, func(c context.Context) ([]uint64, error) {
		return attempt(c, sys, a.cfg.writeTimeout(), func(l *idleTimeout) ([]uint64, error) { return a.store(l, sys, snap, kept) })
	}, func(kept []uint64, err error) {
		a.saving, a.kept = false, kept
		if snap.Seq <= a.erased {
			a.eraseSnapshot(ctx, snap.Seq)
			return
		}
		a.snapshotEnded(ctx, snap.Seq, err)
	})
}

// store saves a snapshot, if it can be read back, and deletes what it makes superfluous:
// the snapshots before the kept ones and, if so configured, the events that even the oldest
// kept one contains. kept has the snapshots known to be stored, oldest first; store returns
// the new list.
func (a *eventSourced[S, C, E]) store(l *idleTimeout, sys *actor.System, snap Snapshot, kept []uint64) ([]uint64, error) {
	read, err := a.readSnapshot(sys, snap)
	if err != nil {
		return kept, fmt.Errorf("it could not be read again, so it isn't stored: %w", err)
	}
	l.progress()
	if err := a.cfg.Snapshots.SaveSnapshot(l, snap); err != nil {
		return kept, err
	}
	l.progress()
	if len(read.ignored) > 0 {
		return nil, a.dropIncomplete(l, snap.Seq)
	}
	most := a.cfg.snapshotsKept()
	if a.cfg.DeleteEvents {
		most++ // the snapshot at which the remaining events begin stays too
	}
	kept, err = a.count(l, sys, append(slices.Clone(kept), snap.Seq), most)
	if err != nil || len(kept) < most {
		return kept, err
	}
	kept = kept[len(kept)-most:]
	if a.cfg.DeleteEvents {
		to, err := a.oldEnough(l, sys, kept[0])
		if err == nil && to > 0 {
			cfg := a.cfg
			err = cfg.whenRead(l, to, false, func(l *idleTimeout) error { return cfg.Journal.DeleteTo(l, cfg.ID, cfg.Epoch, to) })
		}
		if err != nil {
			return kept, err
		}
		l.progress()
	}
	return kept, a.cfg.Snapshots.DeleteSnapshots(l, a.cfg.ID, 0, kept[0]-1)
}

// oldEnough returns the last event up to seq that Config.KeepEventsFor allows to delete; 0 for
// none.
func (a *eventSourced[S, C, E]) oldEnough(l *idleTimeout, sys *actor.System, seq uint64) (last uint64, err error) {
	if a.cfg.KeepEventsFor == 0 {
		return seq, nil
	}
	from := sys.Clock().Now().Add(-a.cfg.KeepEventsFor)
	for e, err := range a.cfg.Journal.Replay(l, a.cfg.ID, 1, seq) {
		if err != nil || e.Time.After(from) {
			return last, err
		}
		last = e.Seq
		l.progress()
	}
	return last, nil
}

// count adds older readable snapshots to kept, until there are enough to delete something.
func (a *eventSourced[S, C, E]) count(l *idleTimeout, sys *actor.System, kept []uint64, most int) ([]uint64, error) {
	for to := kept[0] - 1; len(kept) < most && to > 0; {
		older, err := a.cfg.Snapshots.LoadSnapshot(l, a.cfg.ID, to)
		if err != nil || older.Seq == 0 {
			return kept, err
		}
		l.progress()
		if read, err := a.readSnapshot(sys, older); err == nil && len(read.ignored) == 0 {
			kept = append([]uint64{older.Seq}, kept...)
		}
		to = older.Seq - 1
	}
	return kept, nil
}

func (a *eventSourced[S, C, E]) snapshotEnded(ctx *actor.Context, seq uint64, err error) {
	countsOf(ctx.System()).snapshotEnded(err)
	switch {
	case err == nil:
		a.signal(ctx, SnapshotSaved{Seq: seq})
	case errors.Is(err, ErrFenced):
		a.fail(ctx, "snapshot", err)
	default:
		ctx.Log().Warn().Str("id", a.cfg.ID).Uint64("event", seq).Err(err).Msg("snapshot failed")
		a.signal(ctx, SnapshotFailed{Seq: seq, Err: err})
	}
}

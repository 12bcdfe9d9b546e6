package persistence

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
)

// A deletion first stores the event [DeletedName]. From then on, recoveries start from there, so what
// was stored before has no effect any more. Then that is deleted. If something remains, because the
// store or the process failed in between, the next recovery finds it and deletes it.

// delete stores the deletion, followed by what recognizes redeliveries: the remembered commands, and the positions of feeds.
func (a *eventSourced[S, C, E]) delete(ctx *actor.Context, id CommandID, e Effect[S, E], all positions) {
	w := &commandWrite[S, E]{effect: e, next: a.firstState(), position: all}
	w.stored = []Event{{Seq: a.seq + 1, Name: DeletedName, Time: ctx.Now(), Tags: e.tags}}
	if err := id.check(len(w.stored)); err != nil {
		a.refuse(ctx, err)
		return
	}
	keep := func(o outcome) {
		w.stored = append(w.stored, Event{Seq: a.seq + uint64(len(w.stored)) + 1, Name: HandledName, Time: ctx.Now(), Payload: o.append(nil)})
	}
	commands := a.window.erasedRecord()
	if len(commands.answers) > 0 {
		keep(commands)
	}
	if id.Key != "" {
		if err := a.remember(ctx, id, w, a.seq+1); err != nil {
			a.fail(ctx, "persist", err)
			return
		}
		keep(*w.outcome)
	}
	if len(all) > 0 {
		keep(all.record())
	}
	a.append(ctx, w.stored, func(err error) {
		if err != nil {
			a.fail(ctx, "persist", err)
			return
		}
		a.reminders, a.ignored, a.unchecked, a.original = nil, nil, false, nil
		a.window.setErased(commands)
		if a.apply(w); a.cfg.Publish {
			ctx.System().Publish(Stored[E]{ID: a.cfg.ID, Seq: a.seq})
		}
		a.erase(ctx, w.effect, w.stored[0].Seq-1)
	})
}

// deletionEventsMax is the most events that delete appends.
const deletionEventsMax = 4

// erase deletes everything up to an event, and then carries out the rest of e.
func (a *eventSourced[S, C, E]) erase(ctx *actor.Context, e Effect[S, E], to uint64) {
	a.erased, a.dropped, a.kept = to, to, nil
	if to == 0 {
		a.finish(ctx, e)
		return
	}
	sys := ctx.System()
	actor.Await(ctx, func(c context.Context) (any, error) {
		return attempt(c, sys, a.cfg.writeTimeout(), func(l *idleTimeout) (any, error) { return nil, a.eraseTo(l, to) })
	}, func(_ any, err error) {
		if err != nil {
			a.fail(ctx, "persist", fmt.Errorf("%w: the next recovery deletes the rest: %w", ErrInDoubt, err))
			return
		}
		a.eraseReminders(ctx, to+1, func() { a.finish(ctx, e) })
	})
}

// eraseTo deletes the events and snapshots up to an event.
func (a *eventSourced[S, C, E]) eraseTo(l *idleTimeout, to uint64) error {
	cfg := a.cfg
	return cfg.whenRead(l, to, true, func(l *idleTimeout) error {
		if err := cfg.Journal.DeleteTo(l, cfg.ID, cfg.Epoch, to); err != nil || cfg.Snapshots == nil {
			return err
		}
		l.progress()
		return cfg.Snapshots.DeleteSnapshots(l, cfg.ID, 0, to)
	})
}

// errErased is why a snapshot isn't kept.
var errErased = errors.New("the actor has deleted its data meanwhile")

// eraseSnapshot deletes a snapshot that was still being saved when its data was deleted.
func (a *eventSourced[S, C, E]) eraseSnapshot(ctx *actor.Context, seq uint64) {
	sys, to := ctx.System(), a.erased
	actor.Go(ctx, func(c context.Context) (any, error) {
		return attempt(c, sys, a.cfg.writeTimeout(), func(l *idleTimeout) (any, error) { return nil, a.eraseTo(l, to) })
	}, func(_ any, err error) { a.snapshotEnded(ctx, seq, errors.Join(errErased, err)) })
}

// reset makes r the state after the deletion with a number. What was read before should have been deleted. If a
// state is stored whole, only the last one is read, so there may always be something left.
func (a *eventSourced[S, C, E]) reset(r *recovered[S], deletion uint64) {
	if r.seq > 0 || r.skipped > 0 { // a snapshot that can't be read is data, too
		r.erase = deletion - 1
	}
	r.state, r.snapshot, r.window, r.reminders = a.firstState(), 0, newDedupWindow(a.cfg.RememberCommands), nil
	r.ignored, r.unchecked, r.original, r.deletion = nil, false, nil, deletion
}

package persistence

import (
	"errors"
	"iter"
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// Durable states and actors with SkipRecovery read only the tail of their events. So each of their appends repeats what a
// recovery must know in a checkpoint: the positions of all feeds, and the end of a postponed erasure. The checkpoint is the
// second last event, because release 0.3 takes the last event for the durable state. An actor with neither has no checkpoints.

// readsTail reports whether a recovery reads only the last events.
func (a *eventSourced[S, C, E]) readsTail() bool { return a.whole || a.cfg.SkipRecovery }

// addCheckpoint adds the checkpoint to w, if there is anything to repeat.
func (a *eventSourced[S, C, E]) addCheckpoint(ctx *actor.Context, w *commandWrite[S, E]) error {
	all, erasing := slices.Clone(a.positions).merge(w.position), a.erasingTo(ctx.System())
	if len(all) == 0 && erasing == 0 {
		return nil
	}
	o, last := all.record(), len(w.stored)-1
	o.id.Number = erasing
	w.stored = slices.Insert(w.stored, last, Event{Seq: w.stored[last].Seq, Name: HandledName, Time: ctx.Now(), Payload: o.append(nil)})
	w.stored[last+1].Seq++
	return CheckAppend(a.cfg.ID, w.stored)
}

// noteCheckpoint adds the content of a stored event if it is a checkpoint.
func (r *recovered[S]) noteCheckpoint(stored Event) {
	if stored.Name != HandledName {
		return
	}
	if o, err := decodeOutcome(stored.Payload); err == nil && o.id.Key == positionsKey {
		r.note(o)
	}
}

// skipRecovery reads the checkpoint or the deletion at the end of the journal into r.
func (a *eventSourced[S, C, E]) skipRecovery(l *idleTimeout, highest uint64, r *recovered[S]) error {
	r.state, r.seq = a.firstState(), highest
	if highest < 2 {
		return nil
	}
	for e, err := range a.cfg.Journal.Replay(l, a.cfg.ID, highest-min(highest, deletionEventsMax)+1, highest) {
		if errors.Is(err, ErrCorrupt) { // this actor doesn't need its events
			break
		}
		if err != nil {
			return err
		}
		if r.noteCheckpoint(e); e.Name == DeletedName {
			r.erase = e.Seq - 1
		}
	}
	return nil
}

// lastState reads the checkpoint of a durable state into r, and returns the events that r has to replay.
func (a *eventSourced[S, C, E]) lastState(l *idleTimeout, highest uint64, r *recovered[S]) (iter.Seq2[Event, error], error) {
	var tail []Event
	r.seq = highest - 1
	for e, err := range a.cfg.Journal.Replay(l, a.cfg.ID, max(highest-1, 1), highest) {
		if errors.Is(err, ErrCorrupt) { // an earlier state may be damaged
			return a.cfg.Journal.Replay(l, a.cfg.ID, highest, highest), nil
		}
		if err != nil {
			return nil, err
		}
		tail = append(tail, e)
	}
	switch {
	case len(tail) == 2 && tail[1].Name == HandledName: // it follows a deletion, or Config.RecoverTo is a checkpoint
		r.seq--
	case len(tail) > 0 && tail[0].Seq < highest:
		r.noteCheckpoint(tail[0])
		tail = tail[1:]
	}
	return func(yield func(Event, error) bool) {
		for i := 0; i < len(tail) && yield(tail[i], nil); i++ {
		}
	}, nil
}

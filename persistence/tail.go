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
//
// A durable state that remembers commands repeats them too, as a deletion stores them: the digests of the earlier commands, and
// then the current command with its reply. Both precede the checkpoint.

// readsTail reports whether a recovery reads only the last events.
func (a *eventSourced[S, C, E]) readsTail() bool { return a.durableState || a.cfg.SkipRecovery }

// addCheckpoint adds the earlier commands and the checkpoint to w, if there is anything to repeat.
func (a *eventSourced[S, C, E]) addCheckpoint(ctx *actor.Context, w *commandWrite[S, E]) error {
	if commands := a.window.erasedRecord(); len(commands.answers) > 0 {
		w.stored = a.insertHandled(ctx, w.stored, len(w.stored)-1, commands)
	}
	w.outcomeAt = len(w.stored) - 1
	if all, erasing := slices.Clone(a.positions).merge(w.position), a.erasingTo(ctx.System()); len(all) > 0 || erasing > 0 {
		o := all.record()
		o.id.Number = erasing
		w.stored = a.insertHandled(ctx, w.stored, len(w.stored)-1, o)
	}
	if len(w.stored) == len(w.effect.events) {
		return nil
	}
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

// lastState reads what precedes a durable state or its deletion into r, and returns the events that r has to replay.
func (a *eventSourced[S, C, E]) lastState(l *idleTimeout, highest uint64, r *recovered[S]) (iter.Seq2[Event, error], error) {
	count := uint64(2)
	if r.window != nil {
		count = deletionEventsMax // as many as a state with its commands and its checkpoint
	}
	tail, err := a.lastEvents(l, highest, count)
	if err == nil && count == 2 && len(tail) == 2 && tail[0].Name == HandledName && tail[1].Name == HandledName {
		tail, err = a.lastEvents(l, highest, deletionEventsMax) // commands were remembered until now
	}
	if r.seq = highest - 1; len(tail) > 0 {
		first := len(tail) - 1
		for first > 0 && tail[first].Name == HandledName { // they follow a deletion, or Config.RecoverTo is one of them
			first--
		}
		for _, e := range tail[:first] {
			if e.Name == HandledName {
				_ = r.remember(e) // the state doesn't depend on an event that can't be decoded
			}
		}
		r.seq, tail = tail[first].Seq-1, tail[first:]
	}
	return func(yield func(Event, error) bool) {
		for i := 0; i < len(tail) && yield(tail[i], nil); i++ {
		}
	}, err
}

// lastEvents returns count events up to highest; fewer if an earlier one is deleted or damaged.
func (a *eventSourced[S, C, E]) lastEvents(l *idleTimeout, highest, count uint64) (tail []Event, err error) {
	var e Event
	for e, err = range a.cfg.Journal.Replay(l, a.cfg.ID, highest-min(highest, count)+1, highest) {
		if err != nil {
			break
		}
		tail = append(tail, e)
	}
	if errors.Is(err, ErrCorrupt) && count > 1 { // after the loop, which may hold a connection
		return a.lastEvents(l, highest, count-1)
	}
	return tail, err
}

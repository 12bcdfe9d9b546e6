package persistence

import (
	"errors"
	"iter"
)

// Durable states and actors with SkipRecovery read only the tail of their events. So each of their appends repeats what a
// recovery must know in a checkpoint: the positions of all feeds, and the end of a postponed erasure. The checkpoint is the
// second last event, because release 0.3 takes the last event for the durable state. An actor with neither has no checkpoints.
//
// A durable state that remembers commands repeats them too, as a deletion stores them: the digests of the earlier commands, and
// then the current command with its reply. Both precede the checkpoint.

// checkpoint returns the record with all positions, and the last event of a postponed erasure.
func checkpoint(all positions, erasing uint64) outcome {
	o := all.record()
	o.id.Number = erasing
	return o
}

// skip reads only the checkpoint or the deletion at the end of the journal.
func (r *recovery) skip() error {
	r.seq = r.highest
	if r.highest == 0 {
		return nil
	}
	for e, err := range r.tail(maxDeletionEvents) {
		if errors.Is(err, ErrCorrupt) { // this actor doesn't need its events
			break
		}
		if err != nil {
			return err
		}
		switch e.Name {
		case DeletedName:
			r.erase = e.Seq - 1
		case HandledName:
			if o, err := decodeOutcome(e.Payload); err == nil && o.id.Key == positionsKey {
				r.note(o)
			}
		}
	}
	return nil
}

// tail yields the last count events.
func (r *recovery) tail(count uint64) iter.Seq2[Event, error] {
	return r.store.cfg.Journal.Replay(r.limit, r.store.cfg.ID, r.highest-min(r.highest, count)+1, r.highest)
}

// lastState reads what precedes a durable state or its deletion, and returns the events to replay.
func (r *recovery) lastState() (iter.Seq2[Event, error], error) {
	count := uint64(2)
	if r.window != nil {
		count = maxDeletionEvents // as many as a state with its commands and its checkpoint
	}
	tail, err := r.lastEvents(count)
	if err == nil && count == 2 && len(tail) == 2 && tail[0].Name == HandledName && tail[1].Name == HandledName {
		tail, err = r.lastEvents(maxDeletionEvents) // commands were remembered until now
	}
	r.seq = r.highest - 1
	if len(tail) > 0 {
		first := len(tail) - 1
		for first > 0 && tail[first].Name == HandledName { // they follow a deletion, or Config.RecoverTo is one of them
			first--
		}
		for _, e := range tail[:first] {
			if e.Name == HandledName {
				_ = r.readRecord(&e) // the state doesn't depend on an event that can't be decoded
			}
		}
		r.seq, tail = tail[first].Seq-1, tail[first:]
	}
	return func(yield func(Event, error) bool) {
		for i := 0; i < len(tail) && yield(tail[i], nil); i++ {
		}
	}, err
}

// lastEvents returns the last count events; fewer if an earlier one is deleted or damaged.
func (r *recovery) lastEvents(count uint64) (tail []Event, err error) {
	var e Event
	for e, err = range r.tail(count) {
		if err != nil {
			break
		}
		tail = append(tail, e)
	}
	if errors.Is(err, ErrCorrupt) && count > 1 { // after the loop, which may hold a connection
		r.store.hasSent.Store(true) // the damaged event may be the checkpoint that says so
		return r.lastEvents(count - 1)
	}
	return tail, err
}

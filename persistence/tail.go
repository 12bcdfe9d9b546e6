package persistence

import (
	"errors"
	"iter"

	"github.com/troupe-go/troupe/internal/storage/journals"
)

// Durable states and actors with SkipRecovery read only their last few events when they start. Each
// of their appends therefore repeats the data that a recovery needs in a checkpoint record: all
// feed positions, and the extent of a postponed erasure. The checkpoint is omitted if there is
// neither. It is the second last event, because the stored format has the durable state as the last
// event.
//
// A durable state also repeats its remembered commands before the checkpoint,
// in the same form as a deletion: the hashed ids of the earlier commands, and then the current
// command with its reply.

// checkpoint returns a bookkeeping record with the feed positions all. erasing is the sequence
// number up to which an erasure is pending, or 0.
func checkpoint(all positions, erasing uint64) outcome {
	o := all.record()
	o.Number = erasing
	return o
}

// skip is the recovery for Config.SkipRecovery. It replays nothing, and searches only the last few
// events for feed positions and an unfinished erasure.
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
		case journals.HandledName:
			if o, err := journals.DecodeRecord(e.Payload); err == nil && o.Key == journals.PositionsKey {
				r.note(o)
			}
		}
	}
	return nil
}

// tail returns an iterator over the entity's last count stored events, oldest first.
func (r *recovery) tail(count uint64) iter.Seq2[Event, error] {
	return r.store.cfg.Journal.Replay(r.limit, r.store.cfg.ID, r.highest-min(r.highest, count)+1, r.highest)
}

// lastState reads the last few events of a durable state. It applies the bookkeeping records that
// precede the newest state or deletion, and returns the events from that one onwards for the caller
// to replay.
func (r *recovery) lastState() (iter.Seq2[Event, error], error) {
	// Most states are stored alone, and earlier ones may be large, so two events are read first. If the
	// first of them is a record, there may be more: two for the commands, and a checkpoint.
	count := uint64(2)
	if r.window.policy == remembersAsDeclared {
		count = maxDeletionEvents
	}
	tail, err := r.lastEvents(count)
	if err == nil && count == 2 && len(tail) == 2 && tail[0].Name == journals.HandledName {
		tail, err = r.lastEvents(maxDeletionEvents)
	}
	r.seq = r.highest - 1
	if len(tail) > 0 {
		first := len(tail) - 1
		// Records can come last if they follow a deletion, or if Config.RecoverTo points at one.
		for first > 0 && tail[first].Name == journals.HandledName {
			first--
		}
		for _, e := range tail[:first] {
			if e.Name == journals.HandledName {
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
	if errors.Is(err, ErrCorrupt) && count > 1 { // retry outside the loop, which may hold a connection
		r.store.hasSent.Store(true) // the corrupt event may have contained the senderLog marker
		return r.lastEvents(count - 1)
	}
	return tail, err
}

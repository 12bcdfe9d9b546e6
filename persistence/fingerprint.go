package persistence

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/troupe-go/troupe/internal/storage/states"
	"github.com/troupe-go/troupe/persistence/internal/fields"
)

// errReplaced reports that the journal no longer has an event that a read relies on.
var errReplaced = fmt.Errorf("%w: the journal has lost or deleted events during the read; read again", ErrUnavailable)

// fingerprint returns the sequence number and a checksum of e. The checksum excludes the flag that
// marks a stored payload as written by Troupe 0.5 or later. Replayed events include that flag and
// the events of projections don't, but both must have the same fingerprint.
func (s *storage) fingerprint(e Event) states.Fingerprint {
	payload := fields.Unmark(s.sys.Registry(), e.Name, e.Payload)
	return states.Fingerprint{Seq: e.Seq, Sum: checksum("", e.Seq, e.Epoch, e.Name, e.Time, payload)}
}

// fingerprintAt reads the fingerprint of the event seq. The result is zero if the event is deleted
// or isn't stored yet.
func (s *storage) fingerprintAt(l *idleTimeout, seq uint64) (states.Fingerprint, error) {
	defer l.progress()
	for e, err := range s.cfg.Journal.Replay(l, s.cfg.ID, seq, seq) {
		if err != nil {
			return states.Fingerprint{}, err
		}
		return s.fingerprint(e), nil
	}
	return states.Fingerprint{}, nil
}

// Limits of the events that fingerprintsFrom reads.
const maxRunEvents, maxRunBytes = 32, 64 << 10

// fingerprintsFrom reads the fingerprints of the event seq and of some events after it. It stops at
// a damaged event.
func (s *storage) fingerprintsFrom(l *idleTimeout, seq uint64) (run []states.Fingerprint, _ error) {
	bytes := 0
	for e, err := range s.cfg.Journal.Replay(l, s.cfg.ID, seq, seq+maxRunEvents-1) {
		if err != nil && !errors.Is(err, ErrCorrupt) {
			return nil, err
		}
		if err != nil {
			break
		}
		run, bytes = append(run, s.fingerprint(e)), bytes+len(e.Payload)
		if len(run) > 1 && bytes >= maxRunBytes {
			break
		}
		l.progress()
	}
	return run, nil
}

// isStored reports whether the journal still contains an undamaged event with the given
// fingerprint.
func (s *storage) isStored(l *idleTimeout, event states.Fingerprint) (bool, error) {
	if event.Seq == 0 {
		return false, nil
	}
	stored, err := s.fingerprintAt(l, event.Seq)
	if errors.Is(err, ErrCorrupt) {
		return false, nil
	}
	return stored == event, err
}

// checkedJournal is a journal whose replays fail with errReplaced if they find another event in
// the place of the expected one.
type checkedJournal struct {
	Journal
	store    *storage
	expected states.Fingerprint
}

func (s *storage) expecting(event states.Fingerprint) checkedJournal {
	return checkedJournal{s.cfg.Journal, s, event}
}

// Replay implements [EventReader].
func (j checkedJournal) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		for e, err := range j.Journal.Replay(ctx, id, from, to) {
			if err == nil && e.Seq == j.expected.Seq && j.store.fingerprint(e) != j.expected {
				err = errReplaced
			}
			if !yield(e, err) || err != nil {
				return
			}
		}
	}
}

// after checks that replay begins with the event whose fingerprint is first, and yields the
// remaining events. If the check fails, it yields errReplaced.
func (s *storage) after(first states.Fingerprint, replay iter.Seq2[Event, error]) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		found := false
		for e, err := range replay {
			if !found && err == nil {
				if s.fingerprint(e) != first {
					break
				}
				found = true
				continue
			}
			if !yield(e, err) || err != nil {
				return
			}
		}
		if !found {
			yield(Event{}, errReplaced)
		}
	}
}

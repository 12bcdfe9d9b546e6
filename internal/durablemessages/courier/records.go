package courier

import (
	"context"
	"errors"
	"iter"

	"github.com/troupe-go/troupe/persistence"
)

// record is a journal event, possibly damaged, that the courier has read from one of its own
// persistence ids.
type record struct {
	persistence.Event
	damage error // why the journal can't read the event; if it is set, only Seq is known
}

// records is like Journal.Replay, except that a damaged event doesn't end the iteration: it is
// yielded as a record with damage set.
func (s store) records(ctx context.Context, id string, from, to uint64) iter.Seq2[record, error] {
	return func(yield func(record, error) bool) {
		for next := from; next <= to; {
			var failure error
			for e, err := range s.cfg.Journal.Replay(ctx, id, next, to) {
				failure = err
				if err != nil {
					break
				}
				if !yield(record{Event: e}, nil) {
					return
				}
				next = e.Seq + 1
			}
			var first record
			if errors.Is(failure, persistence.ErrCorrupt) {
				first, failure = s.firstRecord(ctx, id, next, to)
			}
			if failure != nil {
				yield(record{}, failure)
				return
			}
			if first.Seq == 0 || !yield(first, nil) {
				return
			}
			next = first.Seq + 1
		}
	}
}

// firstRecord returns the first undeleted event of id with a sequence number in the range [from,
// to], or the zero record. It uses a binary search, because a journal reports neither how far it
// has deleted nor which event is damaged.
func (s store) firstRecord(ctx context.Context, id string, from, to uint64) (first record, _ error) {
	highest, err := s.cfg.Journal.HighestSeq(ctx, id)
	if err != nil {
		return record{}, err
	}
	for low, high := from, min(to, highest); low <= high; {
		middle, exists := low+(high-low)/2, false
		for e, err := range s.cfg.Journal.Replay(ctx, id, middle, middle) {
			if err != nil && !errors.Is(err, persistence.ErrCorrupt) {
				return record{}, err
			}
			e.Seq = middle
			first, exists = record{e, err}, true
		}
		if exists {
			high = middle - 1
		} else {
			low = middle + 1
		}
	}
	return first, nil
}

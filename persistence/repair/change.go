package repair

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/internal/base/systemevent"
	"github.com/troupe-go/troupe/persistence"
)

// Rebuild brings the head and the snapshots of an id into line with its events:
//
//   - Events after the one that the journal believes to be the last are part of it again.
//   - Snapshots that are damaged, or that contain events which the journal doesn't have, are
//     deleted.
//
// It returns what it does, or would do if apply is false, and nothing if all is well.
func Rebuild(ctx context.Context, s Store, id string, apply bool) (steps []string, err error) {
	head, err := s.ReadHead(ctx, id)
	if err != nil {
		return nil, err
	}
	whole := head
	for {
		next, err := s.OffsetOf(ctx, id, whole.Highest+1)
		if err != nil {
			return nil, err
		}
		if next.IsZero() {
			break
		}
		whole.Highest++
	}
	if whole != head {
		steps = append(steps, fmt.Sprintf("events %d to %d are part of %q again", head.Highest+1, whole.Highest, id))
		if apply {
			if err := s.SetHead(ctx, id, whole); err != nil {
				return nil, err
			}
		}
	}
	sound, err := s.LoadSnapshot(ctx, id, whole.Highest)
	if err != nil {
		return steps, err
	}
	latest, err := s.LoadSnapshot(ctx, id, persistence.SeqMax)
	if err != nil || latest.Seq == sound.Seq && latest.Skipped == 0 {
		return steps, err
	}
	steps = append(steps, fmt.Sprintf("the snapshots of %q after event %d are deleted", id, sound.Seq))
	if apply {
		err = s.DeleteSnapshots(ctx, id, sound.Seq+1, persistence.SeqMax)
	}
	return steps, err
}

// Truncate deletes the events and snapshots of an id after an event, or everything if after is 0.
// It returns the number of events that it deletes, or would delete if apply is false. It fails if
// the rest can't be recovered, because earlier events were deleted and no snapshot contains them.
// The entity no longer skips the records of a feed that came after the remaining events.
//
// An append that sends or decides a durable message is deleted as a whole, so fewer events may remain. Pending messages among the deleted
// events are lost, and decided messages don't come again.
func Truncate(ctx context.Context, s Store, id string, after uint64, apply bool) (events uint64, err error) {
	head, err := s.ReadHead(ctx, id)
	if err != nil {
		return 0, err
	}
	if head == (persistence.Head{}) {
		return 0, fmt.Errorf("%w: nothing is stored of %q", persistence.ErrInvalid, id)
	}
	if after > 0 && after >= head.Highest {
		return 0, nil
	}
	if after, err = boundary(ctx, s, id, after); err != nil {
		return 0, err
	}
	short := persistence.Head{}
	if after > 0 {
		if err := recoverable(ctx, s, id, head, after); err != nil {
			return 0, err
		}
		short = persistence.Head{Highest: after, DeletedTo: head.DeletedTo, Fence: head.Fence}
	}
	events = head.Highest - max(after, head.DeletedTo)
	if !apply {
		return events, nil
	}
	if err := deletePositions(ctx, s, id); err != nil {
		return events, err
	}
	return events, s.SetHead(ctx, id, short)
}

// deletePositions deletes the positions of records that led to no events of id. Those positions would make the entity skip the
// records from which a rewound feed can restore the deleted events.
func deletePositions(ctx context.Context, s Store, id string) error {
	positionsID := systemevent.PositionsID(id)
	head, err := s.ReadHead(ctx, positionsID)
	if err != nil || head == (persistence.Head{}) {
		return err
	}
	return s.SetHead(ctx, positionsID, persistence.Head{})
}

// recoverable returns an error if id can't be recovered as it was after an event.
func recoverable(ctx context.Context, s Store, id string, head persistence.Head, after uint64) error {
	if head.DeletedTo == 0 {
		return nil
	}
	if after >= head.DeletedTo {
		snap, err := s.LoadSnapshot(ctx, id, after)
		if err != nil {
			return err
		}
		if snap.Seq >= head.DeletedTo {
			return nil
		}
	}
	return fmt.Errorf("%w: the events of %q up to %d were deleted, and no snapshot up to event %d contains them; "+
		"restore a backup, or truncate after 0 to delete everything", persistence.ErrInvalid, id, head.DeletedTo, after)
}

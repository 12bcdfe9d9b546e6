package repair

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// Rebuild makes the head and the snapshots of id consistent with its events:
//
//   - If events are stored beyond the head's last sequence number, the head is advanced to include
//     them.
//   - Snapshots that are damaged, or that cover events missing from the journal, are deleted.
//
// It returns a description of each change, or none if nothing is wrong. If apply is false, it
// changes nothing.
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

// Truncate deletes the events and snapshots of id whose sequence numbers exceed after. If after is
// 0, it deletes all data of id. It returns the number of events that it deletes, or would delete if
// apply is false. Feed records and commands that arrived after the remaining events no longer count
// as duplicates. The exception is a command whose change to reminders directly precedes a damaged
// event. That change may be all that the command stored, so it is kept, with the command's id.
//
// If earlier events of id were deleted, Truncate fails rather than delete the snapshots that
// replace those events, or the last stored version of a durable state. It sees only the snapshots in
// s. If the entity keeps them in another store, check that one of them lies between the deleted
// events and after.
//
// An append that sends or handles a durable message is deleted entirely, so fewer events may remain
// than requested. Undelivered messages among the deleted events are lost, and messages that the
// entity had handled aren't delivered again.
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
	// With its feed positions, the entity would skip records as duplicates when a feed is rewound to
	// restore the deleted events.
	if err := deleteAuxiliary(ctx, s, journals.PositionsID(id)); err != nil {
		return events, err
	}
	if after == 0 { // otherwise the tags belong to events before the remaining ones
		if err := deleteAuxiliary(ctx, s, journals.TagsID(id)); err != nil {
			return events, err
		}
	}
	return events, s.SetHead(ctx, id, short)
}

// deleteAuxiliary deletes a persistence id in which an entity keeps data beside its history.
func deleteAuxiliary(ctx context.Context, s Store, id string) error {
	head, err := s.ReadHead(ctx, id)
	if err != nil || head == (persistence.Head{}) {
		return err
	}
	return s.SetHead(ctx, id, persistence.Head{})
}

// restoreOrDelete is the advice for an id of which nothing can be saved. The tool's command truncate
// doesn't accept 0, so that a typing mistake can't delete an entity.
const restoreOrDelete = "restore a backup, or truncate after 0 with the command delete, which loses everything"

// errUnrecoverable marks the refusal of a truncation that would destroy an entity's state.
var errUnrecoverable = errors.New(restoreOrDelete)

// recoverable returns an error that wraps errUnrecoverable if the state of id can't be rebuilt from
// the events and snapshots up to the sequence number after.
func recoverable(ctx context.Context, s Store, id string, head persistence.Head, after uint64) error {
	if head.DeletedTo == 0 {
		return nil
	}
	if after >= head.DeletedTo {
		snap, err := s.LoadSnapshot(ctx, id, after)
		if err != nil || snap.Seq >= head.DeletedTo {
			return err
		}
	}
	if after > head.DeletedTo {
		if needed, err := needsSnapshot(ctx, s, id, head); err != nil || !needed {
			return err
		}
	}
	return fmt.Errorf("%w: the events of %q up to %d were deleted, and no snapshot up to event %d contains them; %w",
		persistence.ErrInvalid, id, head.DeletedTo, after, errUnrecoverable)
}

// needsSnapshot reports whether a recovery of id depends on a snapshot in s to replace the deleted
// events.
func needsSnapshot(ctx context.Context, s Store, id string, head persistence.Head) (bool, error) {
	// An entity that has deleted itself begins again with its initial state.
	first, _, err := readable(ctx, s, id, head.DeletedTo+1)
	if err != nil || first.Name == persistence.DeletedName {
		return false, err
	}
	// An event-sourced entity deletes events only after a snapshot has replaced them. Without such
	// a snapshot, even a damaged one, s has nothing that a truncation must preserve. That is the case
	// for a durable state, in which each event is the whole state.
	latest, err := s.LoadSnapshot(ctx, id, persistence.SeqMax)
	return latest.Seq >= head.DeletedTo || latest.Skipped > 0, err
}

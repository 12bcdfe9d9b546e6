package repair

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

// Store is the set of interfaces that this package requires of a store. persistence.Memory and the
// SQLite and PostgreSQL stores implement it.
type Store interface {
	persistence.Journal
	persistence.SnapshotStore
	persistence.ReadJournal
	persistence.IDReader
	persistence.Repairer
}

// Kind classifies a [Problem].
type Kind string

// The kinds of problems.
const (
	// Damaged: an event is missing, or doesn't match its checksum. The id can't recover if it needs
	// that event.
	Damaged Kind = "damaged"
	// Unregistered: the program doesn't know the name of an event or a snapshot.
	Unregistered Kind = "unregistered"
	// Undecodable: an event or a snapshot has a known name, but can't be decoded.
	Undecodable Kind = "undecodable"
	// BeyondHead: events are stored beyond the last sequence number in the id's head.
	BeyondHead Kind = "beyond head"
	// SnapshotAhead: a snapshot contains events that the journal doesn't have. The id can't
	// recover.
	SnapshotAhead Kind = "snapshot ahead"
	// SnapshotDamaged: a snapshot doesn't match its checksum. Recoveries skip it.
	SnapshotDamaged Kind = "snapshot damaged"
)

// Problem is a defect that [Verify] has found in the stored data of one persistence id.
type Problem struct {
	// ID is the persistence id.
	ID string
	// Kind is the category of the problem.
	Kind Kind
	// Seq is the sequence number of the affected event or snapshot.
	Seq uint64
	// Err describes the problem in detail.
	Err error
	// Cure is advice on how to fix the problem.
	Cure string
}

// Types provides the registered types and adapters for decoding your events and snapshots. With the
// zero Types, nothing is decoded.
type Types struct {
	// Scope is the actor system's codec scope, or a scope with at least the system's registry.
	Scope codec.Scope
	// Adapters are those in the persistence.Config of the entities; nil for none.
	Adapters *persistence.Adapters
}

// pageSize is how many ids are read at a time.
const pageSize = 1000

// ids yields the persistence ids that begin with prefix. An error ends the iteration.
func ids(ctx context.Context, s persistence.IDReader, prefix string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for after := ""; ; {
			page, err := s.IDs(ctx, prefix, after, pageSize)
			if err != nil {
				yield("", err)
				return
			}
			for _, id := range page {
				if !yield(id, nil) {
					return
				}
			}
			if len(page) < pageSize {
				return
			}
			after = page[len(page)-1]
		}
	}
}

// Verify reads the stored data of the ids that begin with prefix, and yields the problems that it
// finds, up to 100 for each id. An unregistered wire name is reported only once, at its first
// event. After a damaged event, the later events of that id aren't read. An error from the store
// ends the iteration. Verify may run while nodes use the journal.
func Verify(ctx context.Context, s Store, types Types, prefix string) iter.Seq2[Problem, error] {
	return func(yield func(Problem, error) bool) {
		v := verification{Store: s, types: types, unknown: map[string]bool{}}
		for id, err := range ids(ctx, s, prefix) {
			if err == nil {
				err = v.verify(ctx, id)
			}
			for _, p := range v.found {
				if !yield(p, nil) {
					return
				}
			}
			v.found = v.found[:0]
			if err != nil {
				yield(Problem{}, err)
				return
			}
		}
	}
}

type verification struct {
	Store
	types   Types
	unknown map[string]bool // unregistered wire names that were already reported
	found   []Problem
}

const maxFound = 100

func (v *verification) report(p Problem) {
	if len(v.found) < maxFound {
		v.found = append(v.found, p)
	}
}

func (v *verification) verify(ctx context.Context, id string) error {
	head, err := v.ReadHead(ctx, id)
	if err != nil {
		return err
	}
	if err := v.events(ctx, id, head); err != nil {
		return err
	}
	beyond, err := v.OffsetOf(ctx, id, head.Highest+1)
	if err != nil {
		return err
	}
	snap, err := v.LoadSnapshot(ctx, id, persistence.SeqMax)
	if err != nil {
		return err
	}
	now, err := v.ReadHead(ctx, id) // a node may have written meanwhile
	if err != nil {
		return err
	}
	if !beyond.IsZero() && now.Highest == head.Highest {
		v.report(Problem{id, BeyondHead, head.Highest + 1, fmt.Errorf("the journal believes that event %d is the last", head.Highest), "rebuild"})
	}
	// The usual advice for a snapshot that is damaged, or ahead of the journal, is Rebuild, which
	// deletes it. That advice is wrong if the entity's early events were deleted and no other snapshot
	// replaces them: the case is then hopeless without a backup. The check is skipped if events are
	// stored beyond the head, because Rebuild first advances the head to include them, after which
	// the snapshot may no longer be ahead.
	hopeless := false
	if beyond.IsZero() && (snap.Skipped > 0 || snap.Seq > now.Highest) {
		err := recoverable(ctx, v.Store, id, now, now.Highest)
		hopeless = errors.Is(err, errUnrecoverable)
		if err != nil && !hopeless {
			return err
		}
	}
	v.snapshot(id, snap, now, hopeless)
	return nil
}

// events checks the events of id, and stops at the first damaged one.
func (v *verification) events(ctx context.Context, id string, head persistence.Head) error {
	last := head.DeletedTo
	for e, err := range v.Replay(ctx, id, 1, head.Highest) {
		if errors.Is(err, persistence.ErrCorrupt) {
			// Stores read many events at a time, and return none of them if one is damaged.
			if last, err = v.soundUpTo(ctx, id, last, head.Highest, err); err != nil && !errors.Is(err, persistence.ErrCorrupt) {
				return err
			}
			cure, unread := v.cureForDamage(ctx, id, head, last)
			if unread != nil {
				return unread
			}
			v.report(Problem{id, Damaged, last + 1, err, cure})
			return nil
		}
		if err != nil {
			return err
		}
		last = e.Seq
		if v.types.Scope.Registry != nil {
			_, err = v.types.Adapters.Decode(v.types.Scope, e)
			v.decoded(id, e.Seq, e.Name, err)
		}
	}
	return nil
}

// cureForDamage returns the advice for an id whose events are intact up to the sequence number
// sound. It asks Truncate for a dry run, so that it never advises a truncation that would be refused.
func (v *verification) cureForDamage(ctx context.Context, id string, head persistence.Head, sound uint64) (string, error) {
	latest, err := v.LoadSnapshot(ctx, id, head.Highest)
	if err != nil {
		return "", err
	}
	lost, err := Truncate(ctx, v.Store, id, sound, false)
	refused := errors.Is(err, errUnrecoverable)
	cure := fmt.Sprintf("restore a backup, or truncate after %d, which loses %d events", sound, lost)
	switch {
	case err != nil && !refused:
		return "", err
	case (refused || sound == 0) && latest.Seq > sound:
		return fmt.Sprintf("restore a backup if a projection needs this event; recoveries begin after it, with the snapshot of event %d", latest.Seq), nil
	case refused || sound == 0:
		cure = restoreOrDelete
	}
	if latest.Seq > 0 || latest.Skipped > 0 {
		return cure, nil
	}
	// The journal doesn't record whether an id without snapshots is a durable state. If it is, a
	// truncation would give up the current state for the sake of an outdated one.
	_, intact, err := readable(ctx, v.Store, id, head.Highest)
	if intact {
		cure += "; but if this is a durable state, do nothing, because it needs only its last event, which is intact"
	}
	// Events were deleted, so an id that is no durable state has its snapshots in another store.
	if head.DeletedTo > 0 {
		cure += "; if its snapshots are in another store, do nothing as long as it recovers, and otherwise delete its later snapshots there too"
	}
	return cure, err
}

// soundUpTo finds the first corrupt event in the range (sound, last] by binary search. damage is
// the error from reading that range. It returns the sequence number before the corrupt event, and
// that event's error.
func (v *verification) soundUpTo(ctx context.Context, id string, sound, last uint64, damage error) (uint64, error) {
	for sound+1 < last {
		middle := sound + (last-sound)/2
		var failed error
		for _, err := range v.Replay(ctx, id, sound+1, middle) {
			failed = err
		}
		switch {
		case failed == nil:
			sound = middle
		case errors.Is(failed, persistence.ErrCorrupt):
			last, damage = middle, failed
		default:
			return sound, failed
		}
	}
	return sound, damage
}

// decoded records a problem if err, the result of decoding an event or a snapshot, isn't nil.
func (v *verification) decoded(id string, seq uint64, name string, err error) {
	switch {
	case err == nil:
	case !errors.Is(err, codec.ErrUnregistered):
		v.report(Problem{id, Undecodable, seq, err, "write an adapter for " + name})
	case !v.unknown[name]:
		v.unknown[name] = true
		v.report(Problem{id, Unregistered, seq, err, "register " + name + ", or its new name with codec.Alias"})
	}
}

// snapshot records the problems of snap, the newest intact snapshot of id: newer snapshots are
// damaged, snap is ahead of the journal, or snap can't be decoded. hopeless specifies that the id
// couldn't recover without the snapshots that are damaged or ahead.
func (v *verification) snapshot(id string, snap persistence.Snapshot, head persistence.Head, hopeless bool) {
	ifDamaged, ifAhead := "rebuild", "restore the journal, or rebuild to accept the loss"
	if hopeless {
		ifDamaged, ifAhead = restoreOrDelete, restoreOrDelete
	}
	if snap.Skipped > 0 {
		v.report(Problem{id, SnapshotDamaged, snap.Seq + 1, fmt.Errorf("%d snapshots after event %d are damaged", snap.Skipped, snap.Seq), ifDamaged})
	}
	if snap.Seq > head.Highest {
		v.report(Problem{id, SnapshotAhead, snap.Seq, fmt.Errorf("the journal ends at event %d", head.Highest), ifAhead})
	}
	if snap.Seq > 0 && v.types.Scope.Registry != nil {
		_, err := v.types.Adapters.DecodeSnapshot(v.types.Scope, snap)
		v.decoded(id, snap.Seq, snap.Name, err)
	}
}

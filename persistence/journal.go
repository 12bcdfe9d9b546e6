package persistence

import (
	"context"
	"iter"

	"github.com/troupe-go/troupe/actor"
)

// EventReader reads events.
type EventReader interface {
	// Replay yields the events of id from fromSeq to toSeq, both included, in order, up to
	// the last one that is stored when the replay begins. Deleted events at the beginning
	// are skipped. If a later event is missing or doesn't match its checksum, the error
	// wraps [ErrCorrupt]. An error ends the replay. An unknown id and an empty range yield
	// nothing. No lock or connection is held while the consumer works. The consumer may
	// keep the payloads.
	Replay(ctx context.Context, id string, fromSeq, toSeq uint64) iter.Seq2[Event, error]
	// HighestSeq returns the sequence number of the last event that was ever
	// appended to id, deleted or not; 0 for an unknown id.
	HighestSeq(ctx context.Context, id string) (uint64, error)
}

// IDReader is an optional interface of a [Journal]: it lists persistence ids, for operators.
type IDReader interface {
	// IDs returns the ids that have ever had an event, begin with a prefix and come after
	// another id, sorted by their bytes: limit at most. It returns the same errors as
	// HighestSeq.
	IDs(ctx context.Context, prefix, after string, limit int) ([]string, error)
}

// Repairer is an optional interface of a [Journal], for package persistence/repair. A store in a
// database allows SetHead only if it was opened for repairs, which it can't be while other
// processes use the database.
type Repairer interface {
	// ReadHead returns the head of id, or the zero Head for an unknown id. It returns the same
	// errors as HighestSeq.
	ReadHead(ctx context.Context, id string) (Head, error)
	// SetHead makes h the head of id, and deletes the events up to h.DeletedTo, and the events and
	// snapshots after h.Highest. With the zero Head it deletes all that is stored of id. It returns
	// the same errors as Append; [ErrInvalid] also if an event between the two numbers isn't there.
	SetHead(ctx context.Context, id string, h Head) error
}

// EventWriter writes events. All of its methods are atomic, even if other processes share
// the store.
type EventWriter interface {
	// Claim makes epoch the fence of id and returns the sequence number of the last event
	// ever appended (0 for an unknown id). Once it has returned, no writer with an older
	// epoch can write to id. Every recovery begins with it: what a replay reads afterwards
	// is final, except for the caller's own writes. If an append of the same process was in
	// doubt, its outcome is settled when Claim returns.
	//
	// Claiming the current fence again is fine; an older epoch is refused with [ErrFenced].
	// The zero epoch means that the caller isn't fenced; it is refused as soon as any other
	// epoch has claimed the id.
	//
	// Troupe's stores undo the claim of an actor that stops without having stored anything, if no other
	// owner has claimed the id. The id is then unknown again.
	Claim(ctx context.Context, id string, epoch actor.Epoch) (highest uint64, err error)
	// Append stores events after the last one of id: all of them, durably, before it
	// returns nil; or none. Errors wrap [ErrInvalid], [ErrFenced] (the epoch is older than
	// the fence; a newer one becomes the fence), [ErrConflict] (the first event doesn't
	// follow the last stored one), [ErrUnavailable], [ErrClosed], the context's error if it
	// ended before the write began, or [ErrInDoubt]. Without events it stores nothing and
	// checks whether epoch still owns the id. The journal keeps none of the slices.
	Append(ctx context.Context, id string, epoch actor.Epoch, events []Event) error
	// DeleteTo deletes the events of id up to and including seq, or all of them if seq is
	// beyond the last. The highest sequence number doesn't change. The caller must have
	// stored a snapshot at seq or later. DeleteTo returns the same errors as Append. A store
	// may remove the data of many events in steps, which it then finishes even if the call fails
	// with [ErrInDoubt]; until then [ReadJournal.Events] may still yield some of them.
	DeleteTo(ctx context.Context, id string, epoch actor.Epoch, seq uint64) error
}

// Submitter is an optional interface of a [Journal] that can append without a goroutine that
// waits. If there is one, event-sourced actors use it: thousands of them that write at the
// same time cost less.
type Submitter interface {
	// Submit begins what [EventWriter.Append] does and returns at once. The journal calls
	// done once with the result, on any goroutine; done must not block. If ctx ends before
	// the write has begun, nothing is stored. If the journal can't take the write now,
	// Submit returns false and does nothing; call Append then. The events must not change
	// until done is called.
	//
	// A type that embeds a journal and replaces its Append must replace Submit too.
	Submit(ctx context.Context, id string, epoch actor.Epoch, events []Event, done func(error)) bool
}

// AppendChecker is an optional interface of a [Journal] whose limits are tighter than those of [CheckAppend]. An actor
// refuses a command whose events fail the check, and goes on without a recovery. The replies of a remembered command
// (see [Config].RememberCommands) count as about 13 KiB. A type that wraps such a journal must have the method too; [WithBreaker] needn't.
type AppendChecker interface {
	// CheckAppendLimits returns an error that wraps [ErrInvalid] if Append would refuse these events whatever is stored.
	// It does no I/O, and neither keeps nor changes the events.
	CheckAppendLimits(id string, events []Event) error
}

// Journal stores the events of many persistence ids. Its methods block until they are done or
// ctx ends, and are safe for concurrent use. Successive calls for one id take effect in order.
// Every implementation must pass the conformance kit of package persistencetest.
type Journal interface {
	EventReader
	EventWriter
}

// SnapshotStore stores snapshots. Its methods block until they are done or ctx ends, and
// are safe for concurrent use. Every implementation must pass the conformance kit of
// package persistencetest.
type SnapshotStore interface {
	// SaveSnapshot stores s and replaces a snapshot with the same id and sequence number.
	// If the store is also the journal of the id, it refuses an epoch older than the fence
	// with [ErrFenced]. Other errors are the same as for Append.
	SaveSnapshot(ctx context.Context, s Snapshot) error
	// LoadSnapshot returns the newest intact snapshot of id whose sequence number is toSeq
	// or less, or a Snapshot with Seq 0 if there is none. Snapshots that don't match their
	// checksum are passed over and counted in Skipped.
	LoadSnapshot(ctx context.Context, id string, toSeq uint64) (Snapshot, error)
	// DeleteSnapshots deletes the snapshots of id from fromSeq to toSeq, both included. It
	// is not an error if there are none.
	DeleteSnapshots(ctx context.Context, id string, fromSeq, toSeq uint64) error
}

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
	// IDs returns up to limit persistence ids in byte order. It lists the ids that begin with
	// prefix, are greater than after, and have ever had an event. It returns the same errors as
	// HighestSeq.
	//
	// When package saga lists sagas, ctx lets Troupe's stores omit the deleted ones, so a wrapper
	// should pass ctx on.
	IDs(ctx context.Context, prefix, after string, limit int) ([]string, error)
}

// Repairer is an optional interface of a [Journal], for package persistence/repair. A store in a
// database allows SetHead only if it was opened for repairs, which it can't be while other
// processes use the database.
type Repairer interface {
	// ReadHead returns the head of id, or the zero Head for an unknown id. It returns the same
	// errors as HighestSeq.
	ReadHead(ctx context.Context, id string) (Head, error)
	// SetHead makes h the head of id. It deletes the events up to h.DeletedTo, and the events and
	// snapshots after h.Highest, so the zero Head deletes all data of id. It returns the same
	// errors as Append, and also [ErrInvalid] if an event between h.DeletedTo and h.Highest is
	// missing.
	SetHead(ctx context.Context, id string, h Head) error
}

// Submitter is an optional interface of a [Journal] that can append asynchronously. Event-sourced
// actors use it if available, so that thousands of concurrent writes don't each need a waiting
// goroutine.
type Submitter interface {
	// Submit starts the equivalent of [Journal.Append], and returns true without waiting. The
	// journal calls done once with the result, on any goroutine; done must not block. If ctx is
	// done before the write has begun, nothing is stored. The events must not change until done is
	// called.
	//
	// If the journal can't accept the write at the moment, Submit does nothing and returns false.
	// The caller should then use Append.
	//
	// A type that embeds a journal and overrides Append must override Submit too.
	Submit(ctx context.Context, id string, epoch actor.Epoch, events []Event, done func(error)) bool
}

// AppendChecker is an optional interface of a [Journal] whose limits are tighter than those of
// [CheckAppend]. An actor refuses a command whose events fail the check, and keeps running without
// a recovery. The check assumes about 13 KiB for the stored replies of a deduplicated command (see
// [Identified]).
//
// A type that wraps such a journal must forward the method. Journals wrapped by [WithBreaker] are
// checked automatically.
type AppendChecker interface {
	// CheckAppendLimits returns an error that wraps [ErrInvalid] if Append would refuse events
	// regardless of the stored data. It does no I/O, and neither retains nor modifies the events.
	CheckAppendLimits(id string, events []Event) error
}

// Journal stores the events of many persistence ids. Its methods block until they are done or
// ctx ends, and are safe for concurrent use. Successive calls for one id take effect in order. Each
// write is atomic, even if other processes share the store. Every implementation must pass the
// conformance kit of package persistencetest.
type Journal interface {
	EventReader
	// Claim records epoch as the owner of id (see [Head.Fence]), and returns the sequence number of
	// the last event ever appended, or 0 for an unknown id. Once Claim has returned, no writer with
	// an older epoch can write to id. Every recovery begins with a claim, so that only the caller
	// can add to the events that it then replays. If an append by the same process was in doubt,
	// its outcome is final when Claim returns.
	//
	// Claiming again with the same epoch succeeds; an older epoch is refused with [ErrFenced]. A
	// caller that doesn't use fencing passes the zero epoch, which is refused once any other epoch
	// has claimed the id.
	//
	// Troupe's stores undo the claim of an actor that stops without having stored anything, if no
	// other owner has claimed the id. The id is then unknown again.
	Claim(ctx context.Context, id string, epoch actor.Epoch) (highest uint64, err error)
	// Append atomically adds events after the last event of id. If it returns nil, they are
	// durable. Without events, it only checks that epoch still owns the id. An epoch that is newer
	// than the owner's claims the id. The journal doesn't retain the slices.
	//
	// Errors wrap [ErrInvalid], [ErrFenced] (a newer epoch owns the id), [ErrConflict] (the first
	// event doesn't follow the last stored one), [ErrUnavailable], [ErrClosed], the context's error
	// if it was done before the write began, or [ErrInDoubt].
	Append(ctx context.Context, id string, epoch actor.Epoch, events []Event) error
	// DeleteTo deletes the events of id up to and including seq, or all of them if seq is
	// beyond the last. The highest sequence number doesn't change. The caller must have
	// stored a snapshot at seq or later. DeleteTo returns the same errors as Append. A store
	// may remove the data of many events in steps, which it then finishes even if the call fails
	// with [ErrInDoubt]; until then [ReadJournal.Events] may still yield some of them.
	DeleteTo(ctx context.Context, id string, epoch actor.Epoch, seq uint64) error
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

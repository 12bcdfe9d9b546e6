package persistence

import "github.com/troupe-go/troupe/codec"

// Errors of stores and of event-sourced actors. Test for them with errors.Is, on other
// nodes too. After a write that failed with ErrInDoubt, its events may or may not be
// stored; after any other error, none of them are, nor will be.
var (
	// ErrConflict means that the sequence number of an append's first event doesn't follow the last
	// stored one. Either another writer was faster, or the caller's number is wrong. The caller
	// must read the journal again.
	ErrConflict = codec.NewError("troupe.persistence.Conflict", "sequence number conflict")
	// ErrFenced: a newer epoch has claimed the persistence id. The caller was replaced as its
	// owner and must stop.
	ErrFenced = codec.NewError("troupe.persistence.Fenced", "fenced by a newer epoch")
	// ErrInDoubt: the write may or may not be stored. The caller must discard its state in
	// memory and recover by reading.
	ErrInDoubt = codec.NewError("troupe.persistence.InDoubt", "outcome of the write is in doubt")
	// ErrUnavailable: the store can't serve the call now (busy, disk full,
	// I/O error); the same call may succeed later.
	ErrUnavailable = codec.NewError("troupe.persistence.Unavailable", "store is unavailable")
	// ErrCorrupt: the data read is not the data written: a checksum differs or an event in
	// the middle is missing.
	ErrCorrupt = codec.NewError("troupe.persistence.Corrupt", "stored data is corrupt")
	// ErrInvalid: the arguments break the contract of the call, for instance
	// an empty persistence id or events that are not numbered one by one.
	ErrInvalid = codec.NewError("troupe.persistence.Invalid", "invalid argument")
	// ErrClosed: the store was closed.
	ErrClosed = codec.NewError("troupe.persistence.Closed", "store is closed")
	// ErrRepeated means that the command is a duplicate of one that already took effect, and that
	// the original reply isn't stored. Don't send the command again under another key; query the
	// entity if you need its state.
	ErrRepeated = codec.NewError("troupe.persistence.Repeated", "the command was carried out before, and its answer isn't stored")
	// ErrRecovery: an event-sourced actor could not rebuild its state.
	ErrRecovery = codec.NewError("troupe.persistence.Recovery", "recovery failed")
)

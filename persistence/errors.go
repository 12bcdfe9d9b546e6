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
	// ErrFenced means that a newer epoch has claimed the persistence id. The caller was replaced as
	// the id's owner and must stop.
	ErrFenced = codec.NewError("troupe.persistence.Fenced", "fenced by a newer epoch")
	// ErrInDoubt means that the write may or may not be stored. The caller must discard its state
	// in memory, and recover it from the store.
	ErrInDoubt = codec.NewError("troupe.persistence.InDoubt", "outcome of the write is in doubt")
	// ErrUnavailable means that the store can't serve the call at the moment, because it is busy,
	// its disk is full or I/O has failed. The same call may succeed later.
	ErrUnavailable = codec.NewError("troupe.persistence.Unavailable", "store is unavailable")
	// ErrCorrupt means that the data read differs from the data written: a checksum doesn't match,
	// or an event in the middle of a history is missing.
	ErrCorrupt = codec.NewError("troupe.persistence.Corrupt", "stored data is corrupt")
	// ErrInvalid means that the arguments break the contract of the call, for instance with an
	// empty persistence id or events that aren't numbered consecutively.
	ErrInvalid = codec.NewError("troupe.persistence.Invalid", "invalid argument")
	// ErrClosed means that the store has been closed.
	ErrClosed = codec.NewError("troupe.persistence.Closed", "store is closed")
	// ErrRepeated means that the command is a duplicate of one that already took effect, and that
	// the original reply isn't stored. Don't send the command again under another key; query the
	// entity if you need its state.
	ErrRepeated = codec.NewError("troupe.persistence.Repeated", "the command was carried out before, and its answer isn't stored")
	// ErrKeyReused means that a command with the same id has already taken effect, and was sent for a
	// different request; see [WithRequest]. The present command had no effect.
	ErrKeyReused = codec.NewError("troupe.persistence.KeyReused",
		"a different request with this key has already taken effect: repeat that request unchanged, or use a new key")
	// ErrRecovery means that an event-sourced actor could not rebuild its state.
	ErrRecovery = codec.NewError("troupe.persistence.Recovery", "recovery failed")
)

package states

import (
	"context"
	"errors"

	"github.com/troupe-go/troupe/actor"
)

// Note is a small value that a feed keeps in the journal of an entity type. Only its newest version
// is kept, and neither projections nor entities see it.
type Note struct {
	// Version counts the writes of the note. It is 0 if the note was never stored.
	Version uint64
	// Payload is the note's content. It is nil if the note was never stored, or is damaged.
	Payload []byte
}

// ErrNoNotes means that a note can't be stored, because the hosts that have answered run release 0.11.
var ErrNoNotes = errors.New("the entities' hosts run Troupe 0.11, which stores no history for the feeds of other nodes")

// Notes reads and writes the notes in the journal of one entity type. On a node that doesn't host
// the type, it does so through a host. The id of a note is a persistence id that begins with
// journals.FeedsPrefix.
type Notes interface {
	// ReadNote returns the newest version of a note.
	ReadNote(ctx context.Context, id string) (Note, error)
	// ReplaceNote stores n, whose version must follow the stored one. If another writer was faster, the
	// error wraps persistence.ErrConflict. It may also be [ErrNoNotes].
	ReplaceNote(ctx context.Context, id string, n Note) error
}

// NotesOf returns the notes of the entity type typeName. It returns false in the same cases as [Of].
func NotesOf(sys *actor.System, typeName string) (Notes, bool) {
	reader, _ := Of(sys, typeName)
	notes, ok := reader.(Notes)
	return notes, ok
}

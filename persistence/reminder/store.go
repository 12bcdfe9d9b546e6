package reminder

import (
	"context"

	"github.com/troupe-go/troupe/persistence/reminder/internal/core"
)

// What a [Store] keeps.
type (
	// Record is a stored reminder: its [Key]; Revision, Every, Type and Payload, which
	// change only when it is set again; and its [Occurrence].
	Record = core.Record
	// Key has the Entity and the Name of a reminder.
	Key = core.Key
	// Occurrence is one time at which a reminder is due: Due; At, when the next delivery is
	// tried; and Tries, the number of those that have failed.
	Occurrence = core.Occurrence
	// Change has the outcome of a delivery: the Key, Revision and Due of a reminder, and
	// Next, the [Occurrence] that follows.
	Change = core.Change
)

// Slices is a range of slices, both included. persistence.SliceOf returns the slice of an
// entity.
type Slices struct{ From, To int }

// Store keeps reminders. The argument kind tells those of different services apart. The
// methods block until they are done or ctx ends, and are safe for concurrent use. Each takes
// effect as a whole or not at all, except Update. Every implementation must pass the
// conformance kit of package remindertest.
//
// A store doesn't interpret records. Cron expressions are a part of Type and Payload, so a payload
// can be up to 1 KiB longer than its value.
type Store interface {
	// Set stores r in place of the reminder with its key.
	Set(ctx context.Context, kind string, r Record) error
	// Cancel removes a reminder and reports whether there was one.
	Cancel(ctx context.Context, kind string, key Key) (bool, error)
	// List returns the reminders of an entity, sorted by name.
	List(ctx context.Context, kind, entity string) ([]Record, error)
	// Next returns the first reminders by the time of their next delivery, At. It returns
	// only those of entities in the given slices, and no more than most.
	Next(ctx context.Context, kind string, s Slices, most int) ([]Record, error)
	// Update stores the outcomes of deliveries. Each change applies only to a reminder with
	// its Key, Revision and Due; without one it has no effect, which is no error. If Next is
	// the zero Occurrence, the reminder is removed. After an error some changes may be
	// stored.
	Update(ctx context.Context, kind string, changes []Change) error
}

// StoreProvider is an optional interface of a journal whose driver has no SQL. A node keeps the reminders of entities and
// sagas there, also if it has a SQL database beside the journal.
type StoreProvider interface {
	// Reminders returns the reminders in the journal's database, which can be used until the journal is closed. nil means none.
	Reminders() Store
}

package reminder

import (
	"context"

	"github.com/troupe-go/troupe/persistence/reminder/internal/core"
)

// The types used in the [Store] interface.
type (
	// Record is a stored reminder. It consists of a [Key], the current [Occurrence], and the fields
	// Revision, Every, Type and Payload, which change only when the reminder is set again.
	Record = core.Record
	// Key identifies a reminder by its fields Entity and Name.
	Key = core.Key
	// Occurrence is one scheduled firing of a reminder. Its field Due is the scheduled time, At is
	// the time of the next delivery attempt, and Tries is the number of failed attempts.
	Occurrence = core.Occurrence
	// Change is a conditional update of a stored reminder, such as the outcome of a delivery. Its
	// fields Key, Revision and Due must match the record, and Next is the [Occurrence] to store.
	Change = core.Change
)

// Slices is an inclusive range of slices, the partitions into which entity ids are hashed.
// persistence.SliceOf returns the slice of an entity.
type Slices struct{ From, To int }

// Store is the storage backend for reminders. The argument kind is a service's [Config.Name], and
// separates the reminders of different services. The methods block until they finish or ctx is
// done, and are safe for concurrent use. All methods except Update are atomic. Every implementation
// must pass the conformance tests in package remindertest.
//
// A store doesn't interpret records. Metadata such as a cron expression is encoded in Type and
// Payload, so a payload can be up to 1 KiB longer than the encoded value.
type Store interface {
	// Set stores r, replacing any reminder with the same key.
	Set(ctx context.Context, kind string, r Record) error
	// Cancel removes a reminder and reports whether there was one.
	Cancel(ctx context.Context, kind string, key Key) (bool, error)
	// List returns the reminders of an entity, sorted by name.
	List(ctx context.Context, kind, entity string) ([]Record, error)
	// Next returns the earliest reminders of the entities in the slices s, ordered by the time of
	// their next delivery attempt (At). The parameter most limits their number.
	Next(ctx context.Context, kind string, s Slices, most int) ([]Record, error)
	// Update stores the outcomes of deliveries. Each change applies only to a reminder with the
	// same Key, Revision and Due, and is silently ignored if there is none. If Next is the zero
	// Occurrence, the reminder is removed. After an error, some of the changes may have been
	// stored.
	Update(ctx context.Context, kind string, changes []Change) error
}

// StoreProvider is an optional interface for journals that can also store reminders. A node keeps
// the reminders of entities and sagas in that store, even if the flag -sql names a database, unless
// the journal's own driver returns a pool for PostgreSQL or SQLite.
type StoreProvider interface {
	// Reminders returns a [Store] backed by the journal's database, or nil if the journal provides
	// none. The result is usable until the journal is closed.
	Reminders() Store
}

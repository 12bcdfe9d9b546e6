package persistence

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// Store holds the events and snapshots of a service, and can read events across persistence ids.
type Store interface {
	Journal
	ReadJournal
	SnapshotStore
}

// DurableStore is a [Store] in a file or a database, which outlives the cluster that uses it.
type DurableStore interface {
	Store
	// ID returns the journal's unique identifier, which was generated at random when the journal
	// was created.
	ID() string
	// Stamp returns the largest [actor.Epoch].Cluster that the journal has seen; 0 for none.
	Stamp(ctx context.Context) (uint64, error)
	// Err returns why the store can't be written to at the moment, or nil.
	Err() error
	// Close releases the store. Call it after the actors that use the store have stopped.
	Close() error
}

// ErrNoSchema means that the database has no journal in the schema, and that
// [Location].SchemaMustExist forbids creating one.
var ErrNoSchema = errors.New("the schema has no journal")

// Diagnoser is an optional interface of a store: it reports dangerous settings of its database. A
// node calls it after its start and at long intervals, and its doctor shows the results.
type Diagnoser interface {
	// Diagnose returns the database's current problems, if any. An error means that the check could
	// not be made.
	Diagnose(ctx context.Context) ([]Diagnosis, error)
}

// Diagnosis is a dangerous setting of a store's database. Its texts must not contain credentials.
type Diagnosis struct {
	// Code is a short name of the problem that stays the same in later releases, such as "replication".
	Code string
	// Problem describes the setting and its possible consequences.
	Problem string
	// Advice explains how to correct the setting.
	Advice string
	// LosesData reports whether the setting can lose acknowledged writes.
	LosesData bool
}

// Driver opens the stores of one kind of database, so that a program can choose the database by
// URL. The packages persistence/sqlite and persistence/postgres each have one. If a driver also has
// the method DefaultURL() string, and the result isn't empty, a node without a URL opens that one.
type Driver interface {
	// Accepts reports whether a URL or a path belongs to this kind of database.
	Accepts(url string) bool
	// OpenStore opens the journal, and creates it if it is missing.
	OpenStore(ctx context.Context, at Location) (DurableStore, error)
	// OpenDB returns a connection pool for the tables of projections, reminders and the
	// application. The pool connects on first use. If the driver also has a method OpenRuntimeDB
	// with the same signature, a node calls that method first, and uses its pool for reminders and
	// for the offsets of non-transactional projections.
	//
	// A driver for a database without SQL embeds [WithoutSQL], or returns nil, nil. Its store may
	// then implement projection.OffsetsProvider and reminder.StoreProvider. A node's -sql flag may
	// also name a separate SQL database, which another driver opens without a call of its
	// OpenStore.
	//
	// Troupe's own statements are for PostgreSQL and SQLite. With a pool for another database, the
	// node uses those two interfaces too, and refuses the components that would need the pool. It
	// recognises the database by a query. While that query fails, so do projections and reminders,
	// but the node starts; it stops if it learns later that a component can't work.
	OpenDB(at Location) (*sql.DB, error)
}

// WithoutSQL is for a [Driver] to embed if its database has no SQL.
type WithoutSQL struct{}

// OpenDB returns an error that wraps [errors.ErrUnsupported].
func (WithoutSQL) OpenDB(Location) (*sql.DB, error) {
	return nil, fmt.Errorf("persistence: the driver has no SQL database: %w", errors.ErrUnsupported)
}

// Location tells a [Driver] what to open. A field that is set takes precedence over the driver's
// own configuration.
type Location struct {
	// URL is the URL of a database or the path of a file.
	URL string
	// Schema is the schema of the journal, in databases that have schemas. Default: the driver's.
	Schema string
	// SchemaMustExist forbids creating the journal in a database that has schemas: OpenStore returns
	// [ErrNoSchema] instead. Other drivers ignore it. A node sets it if its setting for the schema
	// is present but empty, which is usually a mistake. Default false.
	SchemaMustExist bool
	// Owner identifies the cluster that the journal belongs to; see [OwnerError]. Default: none.
	Owner string
	// TakeOverFrom names the cluster that currently owns the journal, in order to transfer the
	// journal to Owner. Default: none.
	TakeOverFrom string
	// ConnectionsMax limits the total number of connections that the store and the SQL pools open
	// to a database server. Default: the driver's.
	ConnectionsMax int
	// OnChange is called with the error when writes begin to fail, and with nil when they work
	// again. It may be nil, and must not block.
	OnChange func(err error)
	// Journal is the store that the driver has already opened at this location. A driver whose SQL
	// pools write to the journal's file uses it to coordinate their writes with the journal's.
	// Default: none.
	Journal DurableStore
}

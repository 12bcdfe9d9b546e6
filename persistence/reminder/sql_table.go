package reminder

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/internal/storage/sqltable"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// ownTable is the name of the table for reminders that aren't stored in a journal's schema.
	ownTable = "troupe_reminder"

	// journalsSQL lists the schemas of journals, and whether the user may write their reminders and
	// read their IDs.
	journalsSQL = `SELECT s.nspname, quote_ident(s.nspname),
	has_schema_privilege(s.oid, 'USAGE') AND has_table_privilege(r.oid, 'INSERT'),
	has_schema_privilege(s.oid, 'USAGE') AND has_table_privilege(j.oid, 'SELECT')
FROM pg_namespace s JOIN pg_class r ON r.relnamespace = s.oid AND r.relname = 'reminder'
	JOIN pg_class j ON j.relnamespace = s.oid AND j.relname = 'journal' ORDER BY s.nspname`

	// The table troupe_reminder_owner records, for each kind of reminder in ownTable, the journal
	// to which those reminders belong.
	createOwners = "CREATE TABLE troupe_reminder_owner (kind TEXT NOT NULL PRIMARY KEY, journal TEXT NOT NULL)"
	insertOwner  = "INSERT INTO troupe_reminder_owner (kind, journal) VALUES ($1, $2) ON CONFLICT (kind) DO NOTHING"
	selectOwner  = "SELECT journal FROM troupe_reminder_owner WHERE kind = $1"
)

type journalSchema struct {
	name, quoted       string
	writable, readable bool
}

func (j journalSchema) table() string { return j.quoted + ".reminder" }

// byService is the context key that marks store calls made by a [Service]. If the database has
// several journals and none is configured, such calls fail, because the service might otherwise
// deliver and remove another application's reminders. Other callers use the default table.
type byService struct{}

// sql returns statement with the table name replaced by that of the table that holds the reminders
// of kind.
func (s *SQL) sql(ctx context.Context, kind, statement string) (string, error) {
	tables := map[string]string{}
	if known := s.tables.Load(); known != nil {
		tables = *known
	}
	name, ok := tables[kind]
	if !ok {
		var certain bool
		var err error
		if name, certain, err = s.locate(ctx, kind); err != nil {
			return "", fmt.Errorf("find the table of the reminders: %w", err)
		}
		if certain { // a race may lose a cache entry, which only costs another lookup
			tables = maps.Clone(tables)
			tables[kind] = name
			s.tables.Store(&tables)
		}
	}
	return strings.ReplaceAll(statement, ownTable, name), nil
}

// locate returns the table for the reminders of kind, and creates it if it is ownTable. certain is
// false if the table is a guess among several journals, which must not be cached.
func (s *SQL) locate(ctx context.Context, kind string) (table string, certain bool, err error) {
	if s.DB == nil {
		return "", false, fmt.Errorf("%w: SQL.DB is missing", persistence.ErrInvalid)
	}
	postgres, err := s.writer.Postgres(ctx, s.DB)
	table, certain = ownTable, true
	if err == nil && postgres {
		table, certain, err = s.choose(ctx, kind)
	}
	if err != nil || table != ownTable {
		return table, certain, err
	}
	if err = s.own.Make(ctx, s.DB, ownTable, createTable, createIndex); err == nil && s.Journal != nil {
		err = s.recordOwner(ctx, kind)
	}
	return table, certain, err
}

// choose selects the PostgreSQL table for the reminders of kind, using s.Schema, s.Journal or the
// default schema, in that order. certain is false if it had to guess among several journals.
func (s *SQL) choose(ctx context.Context, kind string) (table string, certain bool, err error) {
	all, err := s.journals(ctx)
	if err != nil {
		return "", false, err
	}
	writable := slices.DeleteFunc(slices.Clone(all), func(j journalSchema) bool { return !j.writable })
	switch {
	case s.Schema != "":
		if at := slices.IndexFunc(writable, func(j journalSchema) bool { return j.name == s.Schema }); at >= 0 {
			return writable[at].table(), true, nil
		}
		return "", false, sqltable.NotWritable(s.Schema + ".reminder")
	case s.Journal != nil:
		table, err = s.ofJournal(ctx, kind, all)
		return table, true, err
	case len(writable) > 1 && ctx.Value(byService{}) != nil:
		return "", false, fmt.Errorf("%w: the database has several journals, such as those in the schemas %s and %s; set SQL.Journal to that of this application",
			persistence.ErrInvalid, writable[0].name, writable[1].name)
	}
	table = ownTable
	if at := slices.IndexFunc(writable, func(j journalSchema) bool { return j.name == sqltable.DefaultSchema }); at >= 0 {
		table, err = s.inUse(ctx, kind, writable[at].table())
	}
	return table, len(writable) <= 1, err
}

func (s *SQL) journals(ctx context.Context) (all []journalSchema, err error) {
	rows, err := s.DB.QueryContext(ctx, journalsSQL)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		var j journalSchema
		if err := rows.Scan(&j.name, &j.quoted, &j.writable, &j.readable); err != nil {
			return nil, err
		}
		all = append(all, j)
	}
	return all, rows.Err()
}

// ofJournal returns the reminder table in the schema of s.Journal, or ownTable if that journal is
// in another database.
func (s *SQL) ofJournal(ctx context.Context, kind string, all []journalSchema) (string, error) {
	var same, unknown []journalSchema
	for _, j := range all {
		var found bool
		if !j.readable {
			unknown = append(unknown, j)
		} else if err := s.DB.QueryRowContext(ctx, "SELECT EXISTS (SELECT FROM "+j.quoted+".journal j WHERE to_jsonb(j) ->> 'id' = $1)", s.Journal.ID()).Scan(&found); err != nil {
			return "", err
		}
		if found {
			same = append(same, j)
		}
	}
	switch {
	case len(same) > 1:
		return "", fmt.Errorf("%w: the schemas %s and %s have copies of one journal; set SQL.Schema", persistence.ErrInvalid, same[0].name, same[1].name)
	case len(same) == 0 && len(unknown) > 0:
		return "", fmt.Errorf("%w: this user may not read the table %s.journal to see whether it is SQL.Journal; grant SELECT on it, or set SQL.Schema",
			persistence.ErrInvalid, unknown[0].name)
	case len(same) == 0:
		return ownTable, nil
	}
	_, stranded, err := s.has(ctx, ownTable, kind)
	if err == nil && stranded {
		err = splitError(kind, same[0].table())
	}
	return same[0].table(), err
}

// inUse chooses between two tables for the reminders of kind: the standalone table ownTable, and
// joint, the table in the default schema. It returns the one that already contains such reminders,
// and fails if both do. If neither does, it returns ownTable if that table exists, and otherwise
// joint. Nodes of earlier releases make the same choice.
func (s *SQL) inUse(ctx context.Context, kind, joint string) (string, error) {
	exists, own, err := s.has(ctx, ownTable, kind)
	if err != nil || !exists {
		return joint, err
	}
	switch _, used, err := s.has(ctx, joint, kind); {
	case err != nil:
		return "", err
	case used && own:
		return "", splitError(kind, joint)
	case used:
		return joint, nil
	}
	return ownTable, nil
}

func splitError(kind, joint string) error {
	return fmt.Errorf("%w: reminders of the kind %q belong in %s, but the table %s has some; if they are this application's, stop it and move them, or else set SQL.Schema",
		persistence.ErrInvalid, kind, joint, ownTable)
}

// has reports whether table exists and is readable by the database user, and whether it contains
// reminders of kind.
func (s *SQL) has(ctx context.Context, table, kind string) (exists, rows bool, err error) {
	err = s.DB.QueryRowContext(ctx, "SELECT coalesce(has_table_privilege(to_regclass($1), 'SELECT'), false)", table).Scan(&exists)
	if err == nil && exists {
		err = s.DB.QueryRowContext(ctx, "SELECT EXISTS (SELECT FROM "+table+" WHERE kind = $1)", kind).Scan(&rows)
	}
	return exists, rows, err
}

// recordOwner records s.Journal as the owner of the reminders of kind in ownTable. It returns an
// error if another journal already owns them.
func (s *SQL) recordOwner(ctx context.Context, kind string) error {
	if err := s.owners.Make(ctx, s.DB, "troupe_reminder_owner", createOwners); err != nil {
		return err
	}
	if _, err := s.writer.Exec(ctx, s.DB, insertOwner, kind, s.Journal.ID()); err != nil {
		return err
	}
	var owner string
	err := s.DB.QueryRowContext(ctx, selectOwner, kind).Scan(&owner)
	if err == nil && owner != s.Journal.ID() {
		err = fmt.Errorf("%w: the reminders of the kind %q belong to the journal %s, not to %s; use another database or name, "+
			"or delete the row in troupe_reminder_owner if the entities have moved to this journal", persistence.ErrInvalid, kind, owner, s.Journal.ID())
	}
	return err
}

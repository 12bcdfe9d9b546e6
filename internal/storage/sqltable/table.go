package sqltable

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/outage"
)

// Table locates or creates a database table on first use, and caches the result. The zero value is
// ready for use.
type Table struct {
	made  atomic.Bool
	found atomic.Pointer[string]
}

// Make creates the table name by running statements, unless it exists. After one successful call,
// Make returns without querying the database. If the user may not create or read the table, the
// error contains the SQL that an owner has to run.
func (t *Table) Make(ctx context.Context, db *sql.DB, name string, statements ...string) error {
	if t.made.Load() {
		return nil
	}
	access := probe(ctx, db, name)
	if access != nil && !denied(access) {
		err := Transact(ctx, db, func(tx *sql.Tx) error {
			for _, s := range statements {
				if _, err := tx.ExecContext(ctx, s); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			access = probe(ctx, db, name) // another node may have created it at the same time
		}
		if err != nil && access != nil {
			if denied(err) {
				create := strings.Join(strings.Fields(strings.Join(statements, "; ")), " ")
				err = fmt.Errorf("%w; let the owner of the schema run: %s; %s", err, create, grantSQL(ctx, db, name))
			}
			return fmt.Errorf("make the table %s: %w", name, err)
		}
	}
	if denied(access) {
		return fmt.Errorf("use the table %s: %w; make sure that the user has USAGE on its schema, and let the owner of the table run: %s",
			name, access, grantSQL(ctx, db, name))
	}
	t.made.Store(true)
	return nil
}

// probe returns nil if the table exists and the user may read it.
func probe(ctx context.Context, db *sql.DB, table string) error {
	var n int
	return db.QueryRowContext(ctx, "SELECT count(*) FROM "+table+" WHERE 1 = 0").Scan(&n)
}

// denied reports whether PostgreSQL has refused a statement because the user lacks a privilege.
func denied(err error) bool { return outage.SQLState(err) == insufficientPrivilege }

// grantSQL returns the PostgreSQL statement that lets the user of db read and write the table.
func grantSQL(ctx context.Context, db *sql.DB, table string) string {
	var user string
	if db.QueryRowContext(ctx, "SELECT quote_ident(current_user)").Scan(&user) != nil {
		user = "<the user>"
	}
	return "GRANT SELECT, INSERT, UPDATE, DELETE ON " + table + " TO " + user
}

// NotWritable returns the error for a table of a PostgreSQL journal that is missing, or to which
// the user may not write.
func NotWritable(table string) error {
	return fmt.Errorf("there is no table %s to which this user may write: if it exists, grant the user USAGE on its schema, "+
		"and SELECT, INSERT, UPDATE and DELETE on it; otherwise open the journal first, which makes it", table)
}

// DefaultSchema is the schema of a journal in PostgreSQL, unless its program chooses another.
const DefaultSchema = "troupe"

// findSQL returns two booleans: whether the standalone table $1 exists on the search path, and
// whether the journal's schema $2 has a table $3 that the user may insert into.
const findSQL = `SELECT to_regclass($1) IS NOT NULL, EXISTS (
	SELECT FROM pg_class t JOIN pg_namespace s ON s.oid = t.relnamespace
	WHERE s.nspname = $2 AND t.relname = $3 AND has_schema_privilege(s.oid, 'USAGE') AND has_table_privilege(t.oid, 'INSERT'))`

// Find returns the name to use in SQL for a table that the PostgreSQL journal's migrations create,
// such as troupe.reminder for the name "reminder". schema is the journal's schema; empty means the
// default.
//
// A database without such a journal uses a standalone table, such as troupe_reminder, which Find
// creates by running statements. If schema is empty, an existing standalone table is preferred to
// the journal's, so that its rows aren't lost.
func (t *Table) Find(ctx context.Context, db *sql.DB, schema, name string, statements ...string) (string, error) {
	if found := t.found.Load(); found != nil {
		return *found, nil
	}
	own, joint := "troupe_"+name, cmp.Or(schema, DefaultSchema)+"."+name
	var hasOwn, hasJoint bool
	err := db.QueryRowContext(ctx, findSQL, own, cmp.Or(schema, DefaultSchema), name).Scan(&hasOwn, &hasJoint)
	if err != nil {
		var version string // SQLite has no schemas, and no such functions
		if db.QueryRowContext(ctx, sqliteSQL).Scan(&version) != nil {
			return "", fmt.Errorf("look for the table %s: %w", own, err)
		}
	}
	found := own
	switch {
	case hasJoint && schema != "" && schema != DefaultSchema:
		found = `"` + schema + `".` + name // the schema may have a reserved name, such as order
	case hasJoint && (schema != "" || !hasOwn):
		found = joint
	case schema != "" && err == nil:
		return "", NotWritable(joint)
	default:
		if err := t.Make(ctx, db, own, statements...); err != nil {
			return "", err
		}
	}
	t.found.Store(&found)
	return found, nil
}

// insufficientPrivilege is PostgreSQL's error code for a statement that the user isn't permitted to
// run.
const insufficientPrivilege = "42501"

// placeSQL is true if the table $1 belongs in the schema $2 and not on the search path: the table
// is only there, or is missing and can't be created on the search path.
const placeSQL = `SELECT to_regclass($1) IS NULL AND EXISTS (SELECT FROM pg_namespace s WHERE nspname = $2 AND has_schema_privilege(s.oid, 'USAGE')
	AND (EXISTS (SELECT FROM pg_class WHERE relnamespace = s.oid AND relname = $1)
		OR NOT coalesce(has_schema_privilege(current_schema(), 'CREATE'), false)))`

// Place returns the name to use in SQL for a table that isn't part of the journal's migrations. If
// the table is missing, Place runs the statement create. In PostgreSQL the table is in schema. If
// schema is empty, the table is on the search path, or in [DefaultSchema] if the user may not
// create tables on the search path. SQLite ignores schema.
func (t *Table) Place(ctx context.Context, w *Writer, db *sql.DB, schema, name, create string) (string, error) {
	if found := t.found.Load(); found != nil {
		return *found, nil
	}
	qualified, err := w.Postgres(ctx, db)
	if err == nil && qualified && schema == "" {
		err = db.QueryRowContext(ctx, placeSQL, name, DefaultSchema).Scan(&qualified)
	}
	if err != nil {
		return "", fmt.Errorf("look for the table %s: %w", name, err)
	}
	found := name
	if qualified {
		found = `"` + strings.ReplaceAll(cmp.Or(schema, DefaultSchema), `"`, `""`) + `".` + name
	}
	if err := t.Make(ctx, db, found, strings.Replace(create, name, found, 1)); err != nil {
		return "", err
	}
	t.found.Store(&found)
	return found, nil
}

// Transact is [Writer.Transact] with the default options, for a caller that writes too rarely to
// keep a Writer.
func Transact(ctx context.Context, db *sql.DB, work func(tx *sql.Tx) error) error {
	return new(Writer).Transact(ctx, db, Options{}, work)
}

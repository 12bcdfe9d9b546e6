package ddata

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/internal/storage/sqltable"
)

// SQL is a [Store] in a PostgreSQL or SQLite database. Its table is troupe_data, which is
// created if it is missing. It must not be copied.
//
// With SQLite, use another file than the journal, and let connections wait for locks
// (the parameter _pragma=busy_timeout(5000) of the driver modernc.org/sqlite).
type SQL struct {
	// DB is the database. It must stay open as long as the data is in use.
	DB *sql.DB
	// Schema is the PostgreSQL schema that contains the table, for example the schema that the
	// journal uses. Applications that share a database need different schemas. Default: the search
	// path, or "troupe" for a user who may not create tables there.
	Schema string

	table  sqltable.Table
	writer sqltable.Writer
}

// The SQL statements of the store. Keys are stored as bytes, because databases differ in which
// characters they accept in text columns.
const (
	createTable = `CREATE TABLE troupe_data (
	data     TEXT   NOT NULL,
	name     BYTEA  NOT NULL,
	revision BIGINT NOT NULL,
	value    BYTEA  NOT NULL,
	PRIMARY KEY (data, name)
)`
	selectRows = "SELECT name, revision, value FROM troupe_data WHERE data = $1"
	selectRow  = selectRows + " AND name = $2"
	insertRow  = "INSERT INTO troupe_data (data, name, revision, value) VALUES ($1, $2, $3, $4) ON CONFLICT (data, name) DO NOTHING"
	updateRow  = "UPDATE troupe_data SET revision = $3, value = $4 WHERE data = $1 AND name = $2 AND revision = $5"
	deleteRow  = "DELETE FROM troupe_data WHERE data = $1 AND name = $2 AND revision = $3"
)

// Load implements [Store].
func (s *SQL) Load(ctx context.Context, data string) (all []Record, err error) {
	table, err := s.prepare(ctx)
	if err != nil {
		return nil, err
	}
	rows, err := s.DB.QueryContext(ctx, table.sql(selectRows), data)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		var r Record
		var key []byte
		if err := rows.Scan(&key, &r.Revision, &r.Value); err != nil {
			return nil, err
		}
		r.Key = string(key)
		all = append(all, r)
	}
	return all, rows.Err()
}

// Save implements [Store].
func (s *SQL) Save(ctx context.Context, data string, changes []Replacement) (others []Record, err error) {
	table, err := s.prepare(ctx)
	if err != nil {
		return nil, err
	}
	// Lock the rows in key order, so that two transactions can't deadlock.
	changes = slices.SortedFunc(slices.Values(changes), func(a, b Replacement) int {
		return cmp.Compare(a.Key, b.Key)
	})
	err = s.writer.Transact(ctx, s.DB, sqltable.Options{}, func(tx *sql.Tx) error {
		for _, c := range changes {
			other, done, err := table.replace(ctx, tx, data, c)
			if err != nil {
				return err
			}
			if !done {
				others = append(others, other)
			}
		}
		return nil
	})
	return others, err
}

// replace applies c if the stored record has the expected revision c.Was. Otherwise done is false,
// and other is the stored record.
func (t dataTable) replace(ctx context.Context, tx *sql.Tx, data string, c Replacement) (other Record, done bool, err error) {
	key := []byte(c.Key)
	var result sql.Result
	switch {
	case c.Revision == 0 && c.Was == 0: // only check, below, that no record exists
	case c.Revision == 0:
		result, err = tx.ExecContext(ctx, t.sql(deleteRow), data, key, c.Was)
	case c.Was == 0:
		result, err = tx.ExecContext(ctx, t.sql(insertRow), data, key, c.Revision, c.Value)
	default:
		result, err = tx.ExecContext(ctx, t.sql(updateRow), data, key, c.Revision, c.Value, c.Was)
	}
	if err != nil {
		return Record{}, false, err
	}
	if result != nil {
		if rows, err := result.RowsAffected(); err != nil || rows > 0 {
			return Record{}, err == nil, err
		}
	}
	other.Key = c.Key
	err = tx.QueryRowContext(ctx, t.sql(selectRow), data, key).Scan(&key, &other.Revision, &other.Value)
	if errors.Is(err, sql.ErrNoRows) {
		return other, c.Was == 0, nil
	}
	return other, false, err
}

// dataTable is the name of the store's table as it is written in SQL statements.
type dataTable string

const tableName = "troupe_data"

func (t dataTable) sql(statement string) string {
	return strings.Replace(statement, tableName, string(t), 1)
}

// prepare creates the table if it is missing, and returns its name.
func (s *SQL) prepare(ctx context.Context) (dataTable, error) {
	name, err := s.table.Place(ctx, &s.writer, s.DB, s.Schema, tableName, createTable)
	return dataTable(name), err
}

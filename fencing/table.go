package fencing

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/sqltable"
)

// Table guards the rows of a table in a PostgreSQL or SQLite database against writes with outdated
// epochs. Each row stores the epoch of its last writer, so the table must have this column:
//
//	fence VARCHAR(48) NOT NULL DEFAULT ''
//
// Deleting a row also deletes its epoch, so a former owner could create the row again. Mark rows as
// deleted instead, or use a [SQL]. Also use a SQL if one write changes several rows.
//
// A Table is safe for concurrent use and must not be copied.
type Table struct {
	// DB is the database. It must stay open as long as the Table is in use.
	DB *sql.DB
	// Name is the name of the table. Like Key, it is inserted into SQL statements without quoting.
	Name string
	// Key is the column of the primary key.
	Key string
	// System publishes each refusal as an event of type [Refused]. If it is nil, refusals
	// are only counted.
	System *actor.System

	refused atomic.Uint64
	writer  sqltable.Writer
}

// Values maps column names to the values to write. The names are inserted into SQL statements
// without quoting.
type Values map[string]any

// Claim records epoch in the row with this key, so that writes with older epochs are refused. A
// missing row is created with the defaults of its columns. A former owner can't change the row
// after Claim has succeeded, so claim a row before you read it.
func (t *Table) Claim(ctx context.Context, key any, epoch actor.Epoch) error {
	return t.Upsert(ctx, key, epoch, nil)
}

// Upsert creates the row with this key, or changes it unless a newer epoch has written it.
func (t *Table) Upsert(ctx context.Context, key any, epoch actor.Epoch, values Values) error {
	columns, args := []string{t.Key, "fence"}, []any{key, Token(epoch)}
	places, set := []string{"$1", "$2"}, []string{"fence = excluded.fence"}
	for _, column := range slices.Sorted(maps.Keys(values)) {
		columns, args = append(columns, column), append(args, values[column])
		places, set = append(places, fmt.Sprintf("$%d", len(args))), append(set, fmt.Sprintf("%s = excluded.%[1]s", column))
	}
	const sep = ", "
	return t.write(ctx, key, epoch, fmt.Sprintf(
		"INSERT INTO %s AS stored (%s) VALUES (%s) ON CONFLICT (%s) DO UPDATE SET %s WHERE stored.fence <= excluded.fence",
		t.Name, strings.Join(columns, sep), strings.Join(places, sep), t.Key, strings.Join(set, sep)), args)
}

// Update changes the row with this key, unless a newer epoch has written it. set is the text of the
// statement's SET clause, in which $1, $2 and so on refer to args:
//
//	accounts.Update(ctx, id, epoch, "balance = balance + $1", 50)
//
// If there is no such row, the error wraps sql.ErrNoRows.
func (t *Table) Update(ctx context.Context, key any, epoch actor.Epoch, set string, args ...any) error {
	n := len(args)
	// PostgreSQL may give the two uses of the token different types, so it is passed twice.
	query := fmt.Sprintf("UPDATE %s SET %s, fence = $%d WHERE %s = $%d AND fence <= $%d", t.Name, set, n+1, t.Key, n+2, n+3)
	return t.write(ctx, key, epoch, query, append(slices.Clip(args), Token(epoch), key, Token(epoch)))
}

// Refusals returns how many calls were refused because their epoch was too old.
func (t *Table) Refusals() uint64 { return t.refused.Load() }

// write runs query, which must change the row with this key unless the row has a newer epoch. If no
// row changes, write returns a [Refused] for an outdated epoch, or an error that wraps
// sql.ErrNoRows for a missing row.
func (t *Table) write(ctx context.Context, key any, epoch actor.Epoch, query string, args []any) error {
	name := fmt.Sprintf("%s %v", t.Name, key)
	rows, err := t.writer.Exec(ctx, t.DB, query, args...)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if rows > 0 {
		return nil
	}
	// No row was changed. Read the stored epoch to distinguish a refusal from a missing row.
	var fence string
	if err := t.DB.QueryRowContext(ctx, fmt.Sprintf("SELECT fence FROM %s WHERE %s = $1", t.Name, t.Key), key).Scan(&fence); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	newest, err := parseToken(fence)
	switch {
	case err != nil:
		return fmt.Errorf("%s: column fence: %w", name, err)
	case epoch.Older(newest):
		return refuse(&t.refused, t.System, Refused{Name: name, Epoch: epoch, Newest: newest})
	}
	// The row was created after the statement ran.
	return fmt.Errorf("%s: %w when it was to be changed", name, sql.ErrNoRows)
}

package projection

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/internal/storage/sqltable"
	"github.com/troupe-go/troupe/persistence"
)

// ownTable is the name of the progress table that SQLOffsets creates in a database that doesn't
// contain the journal.
const ownTable = "troupe_projection"

type progressTable struct {
	name string
	// hasSource is set if the table has the source column, which tables of earlier releases lack.
	hasSource bool
}

func (t progressTable) sql(statement string) string {
	source := "''"
	if t.hasSource {
		source = "coalesce(source, '')"
	}
	return strings.Replace(strings.Replace(statement, "{source}", source, 1), ownTable, t.name, 1)
}

// tableOf returns the table that was chosen when the named projection took ownership of its stored
// progress. If that hasn't happened, it returns the default table.
func (o *SQLOffsets) tableOf(ctx context.Context, name string) (progressTable, error) {
	if t := callOf(ctx).table; t.name != "" {
		return t, nil
	}
	if t, ok := o.tables().Load(name); ok {
		return t.(progressTable), nil
	}
	found, err := o.table.Find(ctx, o.DB, o.Schema, "projection", createTable)
	return progressTable{name: found}, err
}

// locate finds the table in which the named projection stores its progress. Older tables lack the
// column "source", which records the journal and filter that the progress belongs to. If the column
// is missing and can't be added, locate stores the reason in call.unbound.
func (o *SQLOffsets) locate(ctx context.Context, name string) (t progressTable, err error) {
	c := callOf(ctx)
	if c.hold == nil { // called by the application, not by a projection
		return o.tableOf(ctx, name)
	}
	postgres, err := o.writer.Postgres(ctx, o.DB)
	switch {
	case c.table.name == ownTable: // a connection with another search path must not make the progress look new
		t.name = ownTable
	case err == nil && postgres && o.Schema == "":
		t.name, err = o.choose(ctx, c, name)
	}
	if err == nil && t.name == "" {
		t.name, err = o.table.Find(ctx, o.DB, o.Schema, "projection", createTable)
	}
	if err == nil {
		t, err = o.describe(ctx, t.name, postgres)
	}
	if err != nil || t.hasSource {
		return t, err
	}
	cause := errors.New("upgrade the module of its journal")
	if t.name == ownTable {
		cause = o.addSource(ctx, postgres)
	}
	// Check again: another node may have added the column.
	if t, err = o.describe(ctx, t.name, postgres); err == nil && !t.hasSource {
		c.unbound = fmt.Errorf("the table %s lacks the column \"source TEXT\": %w", t.name, cause)
	}
	return t, err
}

// describe returns the progressTable for table, after querying whether it has the source column.
func (o *SQLOffsets) describe(ctx context.Context, table string, postgres bool) (progressTable, error) {
	query := "SELECT count(*) > 0 FROM pragma_table_info($1) WHERE name = 'source'"
	if postgres {
		query = "SELECT count(*) > 0 FROM pg_attribute WHERE attrelid = to_regclass($1) AND attname = 'source'"
	}
	t := progressTable{name: table}
	err := o.DB.QueryRowContext(ctx, query, table).Scan(&t.hasSource)
	return t, err
}

// addSource adds the source column to a progress table that an earlier release created. The stored
// rows stay as they are.
func (o *SQLOffsets) addSource(ctx context.Context, postgres bool) error {
	return o.writer.Transact(ctx, o.DB, sqltable.Options{}, func(tx *sql.Tx) (err error) {
		if postgres { // limit the wait, because other projections queue behind ALTER TABLE
			_, err = tx.ExecContext(ctx, "SET LOCAL lock_timeout = '1s'")
		}
		if err == nil {
			_, err = tx.ExecContext(ctx, "ALTER TABLE "+ownTable+" ADD COLUMN source TEXT")
		}
		return err
	})
}

// usableSQL returns the name of the table $2 in the schema $1, if the user has the privilege $3 on it.
const usableSQL = `SELECT coalesce((SELECT quote_ident(nspname) || '.' || relname FROM pg_class t JOIN pg_namespace s ON s.oid = relnamespace
	WHERE nspname = $1 AND relname = $2 AND CASE WHEN has_schema_privilege(s.oid, 'USAGE') THEN has_table_privilege(t.oid, $3) END), '')`

func (o *SQLOffsets) usable(ctx context.Context, schema, table, privilege string) (name string, err error) {
	err = o.DB.QueryRowContext(ctx, usableSQL, schema, table, privilege).Scan(&name)
	return name, err
}

// journalTable returns the name of the progress table in the schema of the journal with the given
// id. It returns "" if that journal is in another database or the user lacks access.
func (o *SQLOffsets) journalTable(ctx context.Context, id, schema string) (string, error) {
	journal, err := o.usable(ctx, schema, "journal", "SELECT")
	if err != nil || journal == "" {
		return "", err
	}
	var same bool
	err = o.DB.QueryRowContext(ctx, "SELECT count(*) > 0 FROM "+journal+" WHERE id::text = $1", id).Scan(&same)
	if err != nil || !same {
		return "", err
	}
	return o.usable(ctx, schema, "projection", "INSERT")
}

// choose returns the PostgreSQL table that already holds the named projection's progress, or else
// the progress table in the journal's schema. Several tables are searched because earlier releases
// used the standalone table troupe_projection if it existed, and otherwise the default schema. Rows
// are never moved, so the previous release still finds them in the same table.
func (o *SQLOffsets) choose(ctx context.Context, c *call, name string) (string, error) {
	journalTable, err := o.journalTable(ctx, c.source.Journal, c.schema)
	named := "" // table used if Config.Journal once named the entities' journal directly
	if err == nil && c.node.id != "" {
		named = journalTable
		journalTable, err = o.journalTable(ctx, c.node.id, c.node.schema)
	}
	if err != nil {
		return "", err
	}
	standard, err := o.usable(ctx, sqltable.DefaultSchema, "projection", "INSERT")
	if err != nil {
		return "", err
	}
	var own string
	if err := o.DB.QueryRowContext(ctx, "SELECT CASE WHEN to_regclass($1) IS NULL THEN '' ELSE $1 END", ownTable).Scan(&own); err != nil {
		return "", err
	}
	candidates := []string{journalTable, own, standard}
	if journalTable == standard {
		candidates = candidates[1:]
	}
	candidates = append(candidates, named)
	first := "" // first table with a row that may belong to this projection
	for _, candidate := range slices.DeleteFunc(candidates, func(name string) bool { return name == "" }) {
		t, err := o.describe(ctx, candidate, true)
		if err != nil {
			return "", err
		}
		r, err := t.row(ctx, o.DB, name)
		if err != nil {
			return "", err
		}
		if s, bound := r.bound(); bound && s.Journal == c.source.Journal {
			return candidate, nil
		}
		if !r.exists || first != "" || candidate == named && named != standard {
			continue
		}
		foreign := false
		if candidate == standard && journalTable != standard && journalTable != "" {
			if foreign, err = c.foreign(ctx, r.record); err != nil {
				return "", err
			}
		}
		if !foreign {
			first = candidate
		}
	}
	if first == "" {
		return journalTable, nil
	}
	return first, nil
}

// foreign reports whether the stored progress r, which was found in another journal's schema,
// belongs to a projection of that other journal rather than to the calling projection.
func (c *call) foreign(ctx context.Context, r record) (bool, error) {
	if s, bound := r.bound(); bound {
		return !s.sameJournal(c.source) && !c.node.has(s), nil
	}
	err := c.issued(ctx, r.progress.Offset)
	if errors.Is(err, persistence.ErrOffsetAhead) {
		return true, nil
	}
	return false, err
}

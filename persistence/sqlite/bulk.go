package sqlite

import (
	"context"
	"database/sql"
	"strings"
)

// bulk buffers rows for one table and writes them with multi-row inserts, which are almost twice as
// fast as one statement for each row. The statement must be an INSERT OR FAIL, so that SQLite needs
// no statement journal to undo a partial insert. The caller must roll back after any error.
type bulk struct {
	insert, conflict string // SQL text before and after the VALUES clause
	columns          int
	statements       [len(bulkRows)]*sql.Stmt
	values           []any // column values of the buffered rows, row by row
}

// bulkRows lists the row counts for which a multi-row insert is prepared, largest first.
var bulkRows = [...]int{32, 8, 1}

// prepared returns the SQL of b's insert statements, each with a pointer to where its prepared form
// is stored. It doesn't prepare them.
func (b *bulk) prepared() (all []statement) {
	row := "(" + strings.Repeat("?, ", b.columns-1) + "?)"
	for i, n := range bulkRows {
		all = append(all, statement{&b.statements[i], b.insert + " VALUES " + strings.Repeat(row+", ", n-1) + row + b.conflict})
	}
	return all
}

// add buffers the column values of one or more rows. flush writes the rows in the order in which
// they were added.
func (b *bulk) add(values ...any) { b.values = append(b.values, values...) }

func (b *bulk) flush() error {
	left := b.values
	for i, n := range bulkRows {
		for size := n * b.columns; len(left) >= size; left = left[size:] {
			if _, err := b.statements[i].ExecContext(context.Background(), left[:size]...); err != nil {
				return err
			}
		}
	}
	b.drop()
	return nil
}

func (b *bulk) drop() {
	clear(b.values)
	b.values = b.values[:0]
}

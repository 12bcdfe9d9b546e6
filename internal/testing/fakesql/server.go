package fakesql

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Server answers a query with a single value.
type Server func(query string) (any, error)

// ErrDown is the error of [Down]. It has no type by which an outage could be recognised.
var ErrDown = errors.New("the server doesn't answer")

// Down fails every query.
func Down(string) (any, error) { return nil, ErrDown }

// PostgreSQL rounds in a cast, and has the function current_setting.
func PostgreSQL(query string) (any, error) { return answer(query, 2, "current_setting") }

// SQLite truncates in a cast, and has the function sqlite_version.
func SQLite(query string) (any, error) { return answer(query, 1, "sqlite_version") }

// MariaDB rounds in a cast as PostgreSQL does, but has none of its functions.
func MariaDB(query string) (any, error) { return answer(query, 2, "version") }

// MySQL can't cast to INTEGER.
func MySQL(query string) (any, error) {
	if query == "SELECT 1" {
		return int64(1), nil
	}
	return nil, errors.New("error 1064: mistake in the SQL syntax")
}

func answer(query string, cast int64, function string) (any, error) {
	switch {
	case strings.HasPrefix(query, "SELECT CAST("):
		return cast, nil
	case query == "SELECT 1", strings.HasPrefix(query, "SELECT "+function+"("):
		return int64(1), nil
	}
	return nil, fmt.Errorf("unknown function or table in %q", query)
}

// Open returns a pool whose connections send their queries to s. They ignore their contexts, as
// some drivers do.
func Open(s Server) *sql.DB { return sql.OpenDB(conn{s}) }

// conn is both the connector and each of its connections.
type conn struct{ server Server }

func (c conn) Connect(context.Context) (driver.Conn, error) { return c, nil }
func (conn) Driver() driver.Driver                          { return nil }
func (conn) Close() error                                   { return nil }
func (conn) Begin() (driver.Tx, error)                      { return nil, errors.ErrUnsupported }
func (conn) Prepare(string) (driver.Stmt, error)            { return nil, errors.ErrUnsupported }

func (c conn) QueryContext(_ context.Context, query string, _ []driver.NamedValue) (driver.Rows, error) {
	value, err := c.server(query)
	if err != nil {
		return nil, err
	}
	return &rows{value: value}, nil
}

// rows is a result with one row and one column.
type rows struct {
	value any
	read  bool
}

func (*rows) Columns() []string { return []string{"value"} }
func (*rows) Close() error      { return nil }

func (r *rows) Next(row []driver.Value) error {
	if r.read {
		return io.EOF
	}
	row[0], r.read = r.value, true
	return nil
}

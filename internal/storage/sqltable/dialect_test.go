package sqltable_test

import (
	"context"
	"database/sql/driver"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/internal/storage/sqltable"
	"github.com/troupe-go/troupe/internal/testing/fakesql"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func check(t *testing.T, s fakesql.Server) error {
	db := fakesql.Open(s)
	defer db.Close()
	return new(sqltable.Dialect).Check(t.Context(), db)
}

func TestCheckRecognisesADialect(t *testing.T) {
	require.NoError(t, check(t, fakesql.PostgreSQL))
	require.NoError(t, check(t, fakesql.SQLite))
	require.ErrorIs(t, check(t, fakesql.MySQL), sqltable.ErrDialect)
	require.ErrorIs(t, check(t, fakesql.MariaDB), sqltable.ErrDialect)
}

type stateError string

func (e stateError) Error() string    { return "state " + string(e) }
func (e stateError) SQLState() string { return string(e) }

func TestAnOutageIsNoOtherDialect(t *testing.T) {
	require.Equal(t, fakesql.ErrDown, check(t, fakesql.Down))
	for _, failure := range []error{driver.ErrBadConn, io.ErrUnexpectedEOF, context.DeadlineExceeded, stateError("57014"), stateError("57P03")} {
		err := check(t, func(query string) (any, error) {
			if query == "SELECT 1" {
				return fakesql.PostgreSQL(query)
			}
			return nil, failure
		})
		require.Equal(t, failure, err)
	}
}

func TestADatabaseThatRecoversDuringTheCheckIsNoOtherDialect(t *testing.T) {
	for failing := range 8 { // bit i is set if query i fails
		queries := 0
		err := check(t, func(query string) (any, error) {
			queries++
			if failing>>(queries-1)&1 == 1 {
				return fakesql.Down(query)
			}
			return fakesql.SQLite(query)
		})
		require.NotErrorIs(t, err, sqltable.ErrDialect, "%03b", failing)
	}
}

func TestOnlyAVerdictIsCached(t *testing.T) {
	server := fakesql.Down
	db := fakesql.Open(func(query string) (any, error) { return server(query) })
	defer db.Close()
	var d sqltable.Dialect
	require.ErrorIs(t, d.Check(t.Context(), db), fakesql.ErrDown)
	server = fakesql.SQLite
	require.NoError(t, d.Check(t.Context(), db))
	server = fakesql.Down
	require.NoError(t, d.Check(t.Context(), db))
}

func TestAWriteToAnotherDialectNamesTheCause(t *testing.T) {
	db := fakesql.Open(fakesql.MySQL)
	defer db.Close()
	_, err := new(sqltable.Writer).Exec(t.Context(), db, "DELETE FROM t")
	require.ErrorContains(t, err, "only for PostgreSQL and SQLite")
}

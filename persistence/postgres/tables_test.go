package postgres_test

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/fencing"
	"github.com/troupe-go/troupe/internal/storage/sqltable"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

func TestTableTransactionsHaveAnIdleTimeout(t *testing.T) {
	t.Parallel()
	db := openView(t)
	for want, ctx := range map[string]context.Context{"10s": t.Context(), "45s": sqltable.WithIdleTimeout(t.Context(), 45*time.Second)} {
		var got string
		require.NoError(t, sqltable.Transact(ctx, db, func(tx *sql.Tx) error {
			return tx.QueryRow("SHOW idle_in_transaction_session_timeout").Scan(&got)
		}))
		require.Equal(t, want, got)
	}
}

func TestTablesWorkWithAnyDefaultIsolationLevel(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	query(t, url, guardedTable)
	all := tableWrites(connectSQL(t, url+"&default_transaction_isolation=serializable"), "")
	var nodes sync.WaitGroup
	for range 4 {
		nodes.Go(func() {
			for range 10 {
				assert.Len(t, all.all(t, time.Minute), len(all))
			}
		})
	}
	nodes.Wait()
}

func TestTablesLeaveConnectionsThatBecameReadOnly(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	query(t, url, guardedTable)
	db := connectSQL(t, url)
	db.SetMaxOpenConns(1)
	for name, write := range tableWrites(db, "") {
		require.NoError(t, write(t.Context()), name)
		_, err := db.Exec("SET default_transaction_read_only = on")
		require.NoError(t, err)
		require.NoError(t, write(t.Context()), name)
	}
}

func TestTablesAreCommittedSynchronously(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	query(t, url, "CREATE TABLE seen (setting text DEFAULT current_setting('synchronous_commit'))")
	db := connectSQL(t, url+"&synchronous_commit=off")
	const insert = "INSERT INTO seen DEFAULT VALUES"
	var w sqltable.Writer
	_, err := w.Exec(t.Context(), db, insert)
	require.NoError(t, err)
	require.NoError(t, w.Transact(t.Context(), db, sqltable.Options{}, func(tx *sql.Tx) error {
		_, err := tx.Exec(insert)
		return err
	}))
	require.Equal(t, "on on", scalar[string](t, db, "SELECT string_agg(setting, ' ') FROM seen"))
}

func TestTablesAreMadeInTheirSchema(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	query(t, url, `CREATE SCHEMA troupe; CREATE SCHEMA "order"`)
	db, withoutPath := connectSQL(t, url), connectSQL(t, url+"&search_path=missing")
	for _, c := range []struct {
		db           *sql.DB
		schema, want string
	}{{db, "order", `"order"`}, {withoutPath, "", "troupe"}, {db, "", "troupe"}} {
		require.NoError(t, (&fencing.SQL{DB: c.db, Schema: c.schema}).Claim(t.Context(), "guard", owner))
		record := ddata.Record{Key: "k", Revision: 1, Value: []byte{1}}
		_, err := (&ddata.SQL{DB: c.db, Schema: c.schema}).Save(t.Context(), "data", []ddata.Replacement{{Record: record}})
		require.NoError(t, err)
		require.Equal(t, 1, scalar[int](t, db, "SELECT count(*) FROM "+c.want+".troupe_fence, "+c.want+".troupe_data"))
	}
	require.Zero(t, scalar[int](t, db, "SELECT count(*) FROM pg_tables WHERE schemaname = 'public'"))
}

func claimFence(t *testing.T, url string) error {
	return (&fencing.SQL{DB: connectSQL(t, url)}).Claim(t.Context(), "guard", owner)
}

func saveData(t *testing.T, url string) error {
	record := ddata.Record{Key: "k", Revision: 1, Value: []byte{1}}
	_, err := (&ddata.SQL{DB: connectSQL(t, url)}).Save(t.Context(), "data", []ddata.Replacement{{Record: record}})
	return err
}

func TestErrorsAboutTablesContainTheSQLThatHelps(t *testing.T) {
	t.Parallel()
	for name, use := range map[string]func(*testing.T, string) error{
		"fencing": claimFence,
		"data":    saveData,
		"reminders": func(t *testing.T, url string) error {
			return tableWrites(connectSQL(t, url), "")["set a reminder"](t.Context())
		},
		"offsets": func(t *testing.T, url string) error {
			return tableWrites(connectSQL(t, url), "")["claim a projection"](t.Context())
		},
	} {
		for _, exists := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", exists=", exists), func(t *testing.T) {
				url := pgtest.Database(t)
				query(t, url, "REVOKE CREATE ON SCHEMA public FROM PUBLIC") // the default from PostgreSQL 15 on
				_, restricted := newRole(t, url)
				if exists {
					require.NoError(t, use(t, url))
				}
				err := use(t, restricted)
				require.Error(t, err)
				_, advice, found := strings.Cut(err.Error(), " run: ")
				require.True(t, found, err)
				require.Equal(t, !exists, strings.Contains(advice, "CREATE TABLE"), err)
				query(t, url, advice)
				require.NoError(t, use(t, restricted))
			})
		}
	}
}

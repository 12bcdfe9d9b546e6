package postgres_test

import (
	"context"
	"database/sql"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/sqltable"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

func TestTableTransactionsHaveAnIdleTimeout(t *testing.T) {
	t.Parallel()
	db := openView(t)
	for want, ctx := range map[string]context.Context{"10s": t.Context(), "3s": sqltable.WithIdleTimeout(t.Context(), 3*time.Second)} {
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

package postgres_test

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/fencing"
	"github.com/troupe-go/troupe/fencing/fencingtest"
	"github.com/troupe-go/troupe/persistence/postgres"
)

func TestPostgresPassesTheFencingSuite(t *testing.T) { fencingtest.Database(t, openView(t)) }

// A successor waits for every transaction of the previous owner, not only for the one that claimed the name.
func TestEveryTransactionLocksItsGuardRow(t *testing.T) {
	guard, ctx := &fencing.SQL{DB: openView(t)}, context.Background()
	first, second := owner, owner.Next()
	require.NoError(t, guard.Claim(ctx, "a", first))
	require.NoError(t, guard.InTransaction(ctx, "a", first, func(*sql.Tx) error {
		limited, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		defer cancel()
		require.ErrorIs(t, guard.Claim(limited, "a", second), context.DeadlineExceeded)
		return nil
	}))
	require.NoError(t, guard.Claim(ctx, "a", second))
}

// An owner is frozen in the middle of a transaction, with the guard row locked.
func TestAFrozenOwnerLosesItsGuardRowAndCannotCommit(t *testing.T) {
	t.Parallel()
	db := openView(t)
	_, err := db.Exec("CREATE TABLE written (n BIGINT)")
	require.NoError(t, err)
	first, second := owner, owner.Next()
	const idleTimeout = 100 * time.Millisecond
	guard, successor := &fencing.SQL{DB: db, IdleTimeout: idleTimeout}, &fencing.SQL{DB: db}
	require.NoError(t, postgres.RetryTimeouts(idleTimeout, func() error {
		frozen := false
		err = guard.InTransaction(context.Background(), "a", first, func(tx *sql.Tx) error {
			_, err := tx.Exec("INSERT INTO written (n) VALUES (1)")
			if err != nil {
				return err
			}
			frozen = true
			ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
			defer cancel()
			require.NoError(t, successor.Claim(ctx, "a", second), "the successor waits until the server has ended the transaction")
			return nil
		})
		if frozen {
			return nil
		}
		return err
	}))
	require.Error(t, err, "the transaction can't be committed any more")
	var n int
	require.NoError(t, db.QueryRow("SELECT count(*) FROM written").Scan(&n))
	require.Zero(t, n)
}

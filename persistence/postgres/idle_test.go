package postgres_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence/postgres"
)

func TestAnIdleStoreNoticesThatItCannotWrite(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	store := open(t, url, postgres.Config{CheckEvery: 20 * time.Millisecond})
	admin, err := pgx.Connect(t.Context(), url)
	require.NoError(t, err)
	defer admin.Close(t.Context())
	setReadOnly := func(value string) {
		database := pgx.Identifier{admin.Config().Database}.Sanitize()
		_, err := admin.Exec(t.Context(), "ALTER DATABASE "+database+" SET default_transaction_read_only = "+value)
		require.NoError(t, err)
		_, err = admin.Exec(t.Context(), "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()")
		require.NoError(t, err)
	}
	require.NoError(t, store.Err())
	setReadOnly("on")
	until(t, "the store says that it can't write", func() bool { return store.Err() != nil })
	setReadOnly("off")
	until(t, "the store writes again", func() bool { return store.Err() == nil })
}

// Package troupe looks for this method, so that its nodes don't keep the database awake.
func TestLeasesReportWhetherTheDatabaseMustSleep(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	for _, every := range []time.Duration{0, -1} {
		leases := open(t, url, postgres.Config{CheckEvery: every}).Leases()
		require.Equal(t, every < 0, leases.(interface{ LetsDatabaseSleep() bool }).LetsDatabaseSleep())
	}
}

package postgres_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/internal/testing/drivertest"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
)

func TestADatabaseServesAJournalWithoutSQL(t *testing.T) {
	t.Parallel()
	drivertest.BesideJournal(t, postgres.Driver{ConnectionsMax: 4}, pgtest.Database(t), pgtest.Database(t))
}

func TestTheDatabaseOfAnotherJournalServesAJournalWithoutSQL(t *testing.T) {
	t.Parallel()
	driver, at := postgres.Driver{ConnectionsMax: 4}, persistence.Location{URL: pgtest.Database(t)}
	foreign, err := driver.OpenStore(t.Context(), at)
	require.NoError(t, err)
	require.NoError(t, foreign.Close())
	drivertest.BesideJournal(t, driver, at.URL, pgtest.Database(t))

	db, err := driver.OpenDB(at)
	require.NoError(t, err)
	defer db.Close()
	var reminders int
	require.NoError(t, db.QueryRow("SELECT count(*) FROM troupe.reminder").Scan(&reminders))
	require.Zero(t, reminders, "the other journal's nodes would deliver them")
}

func TestAWrongSQLDatabaseFailsTheStartAndShowsNoPassword(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	start := func(args ...string) error {
		o := troupe.Options{Drivers: []persistence.Driver{drivertest.MemoryDriver{Store: drivertest.NewMemoryStore("a")}, postgres.Driver{}}, Args: args}
		_, err := troupe.Start(t.Context(), "test", o, func(*troupe.Node) error { panic("the node has started") })
		return err
	}
	require.ErrorContains(t, start("-data", url, "-sql", url), "leave -sql out")
	separator := "?"
	if strings.Contains(url, "?") {
		separator = "&"
	}
	err := start("-data", "memory://", "-sql", url+separator+"dbname=missing&password=hunter2")
	require.ErrorContains(t, err, "-sql: open ")
	require.NotContains(t, err.Error(), "hunter2")
}

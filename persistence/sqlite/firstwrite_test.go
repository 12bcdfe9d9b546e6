package sqlite_test

import (
	"database/sql"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// requireEmpty checks what a migration tool checks before it creates a schema.
func requireEmpty(t *testing.T) func(own, application *sql.DB) {
	return func(_, application *sql.DB) {
		var objects int
		require.NoError(t, application.QueryRow("SELECT count(*) FROM sqlite_schema").Scan(&objects))
		require.Zero(t, objects)
	}
}

// awaitNote waits until the journal knows that the application's file has a label and data.
func awaitNote(t *testing.T, path string) {
	t.Helper()
	db := connect(t, path)
	defer db.Close()
	require.Eventually(t, func() bool {
		var noted bool
		return db.QueryRow("SELECT stored & 1 FROM layout").Scan(&noted) == nil && noted
	}, time.Minute, 5*time.Millisecond)
}

func TestTheApplicationFindsAnEmptyDatabaseUntilItCreatesATable(t *testing.T) {
	for _, i := range installations {
		path := install(t, i)
		for range 2 {
			require.NoError(t, withCompanions(t, path, requireEmpty(t)))
			require.Equal(t, valueIn(t, path, "SELECT id FROM journal"), valueIn(t, path+tablesFile, "SELECT id FROM troupe_journal"))
		}
		require.NoError(t, withCompanions(t, path, func(own, application *sql.DB) {
			fill(t)(own, application)
			awaitNote(t, path)
			require.Equal(t, valueIn(t, path, "SELECT id FROM journal"), valueIn(t, path+tablesFile, "SELECT id FROM troupe_journal"))
		}))
	}
}

func TestTheApplicationMayDropOrEmptyAllTables(t *testing.T) {
	for verb, then := range map[string]func(own, application *sql.DB){"DROP TABLE ": requireEmpty(t), "DELETE FROM ": nothing} {
		path := started(t, newFiles, true)
		require.NoError(t, withCompanions(t, path, func(_, application *sql.DB) {
			_, err := application.Exec(verb + "sales; " + verb + "troupe_journal")
			require.NoError(t, err)
		}))
		for range 2 {
			require.NoError(t, withCompanions(t, path, then), verb)
		}
	}
}

func TestTheFirstRowDoesNotWaitLongForALockedJournal(t *testing.T) {
	const limit = 30 * time.Second // half of the BusyTimeout of withCompanions
	t.Run("by a backup", func(t *testing.T) {
		path := started(t, newFiles, false)
		require.NoError(t, withCompanions(t, path, func(_, application *sql.DB) {
			release, begun := hold(t, filepath.Dir(path), filepath.Base(path)), time.Now()
			_, err := application.Exec("INSERT INTO sales VALUES (1)")
			require.NoError(t, err)
			require.Less(t, time.Since(begun), limit)
			release()
			awaitNote(t, path)
		}))
	})
	t.Run("by the same transaction", func(t *testing.T) {
		path := started(t, newFiles, false)
		require.NoError(t, withCompanions(t, path, func(_, application *sql.DB) {
			begun := time.Now()
			_, err := application.Exec("ATTACH '" + path + "' AS j; BEGIN IMMEDIATE; INSERT INTO sales SELECT count(*) FROM j.event; COMMIT")
			require.NoError(t, err)
			require.Less(t, time.Since(begun), limit)
			awaitNote(t, path)
		}))
	})
}

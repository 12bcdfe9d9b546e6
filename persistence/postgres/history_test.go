package postgres_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/postgres"
)

func appendAt(t *testing.T, s *postgres.Store, id string, first, last uint64) persistence.Offset {
	t.Helper()
	require.NoError(t, s.Append(t.Context(), id, owner, persistencetest.Events(id, owner, first, last)))
	at, err := s.OffsetOf(t.Context(), id, last)
	require.NoError(t, err)
	return at
}

func countAfter(t *testing.T, s *postgres.Store, after persistence.Offset) (n int, err error) {
	for _, err := range s.Events(t.Context(), persistence.Filter{}, after) {
		if err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}

// However a copy was made, it accepts the offsets that it had issued, even of deleted events, and never
// those that the original issued later.
func TestACopyOfTheJournalNeverReusesAPosition(t *testing.T) {
	t.Parallel()
	pgtest.Database(t) // skips without PostgreSQL
	server, err := pgtest.Start(pgtest.Options{})
	require.NoError(t, err)
	t.Cleanup(server.Stop)
	admin := server.URL("postgres")
	query(t, admin, "CREATE DATABASE original")
	query(t, admin, "CREATE DATABASE dumped")
	s := open(t, server.URL("original"), postgres.Config{})
	appendAt(t, s, "a", 1, 3)
	kept := appendAt(t, s, "erased", 1, 2)
	require.NoError(t, s.DeleteTo(t.Context(), "erased", owner, 2))
	require.NoError(t, s.Close())

	query(t, admin, "CREATE DATABASE cloned TEMPLATE original")
	_, err = server.Tool("pg_dump", "--format=custom", "--file=dump", server.URL("original"))
	require.NoError(t, err)
	physical, err := server.BaseBackup(pgtest.Options{})
	require.NoError(t, err)
	t.Cleanup(physical.Stop)
	s = open(t, server.URL("original"), postgres.Config{})
	lost := appendAt(t, s, "a", 4, 4)
	require.Equal(t, 1, scalar[int](t, connectSQL(t, server.URL("original")), "SELECT count(*) FROM troupe.era"), "Open alone begins no era")
	_, err = server.Tool("pg_restore", "--dbname="+server.URL("dumped"), "dump")
	require.NoError(t, err)
	require.NoError(t, physical.Run())

	for name, url := range map[string]string{"dump": server.URL("dumped"), "template": server.URL("cloned"), "base backup": physical.URL("original")} {
		restored := open(t, url, postgres.Config{})
		for seq := range uint64(30) {
			require.True(t, lost.Before(appendAt(t, restored, "b", seq+1, seq+1)), name)
		}
		_, err := countAfter(t, restored, lost)
		require.ErrorIs(t, err, persistence.ErrOffsetAhead, name)
		common := persistence.Offset{Commit: kept.Commit + 1}
		require.ErrorContains(t, err, "nothing between "+common.String(), name)
		for _, after := range []persistence.Offset{kept, common} {
			n, err := countAfter(t, restored, after)
			require.NoError(t, err, name)
			require.Equal(t, 30, n, name)
		}
	}

	standby, err := server.Standby()
	require.NoError(t, err)
	t.Cleanup(standby.Stop)
	_, err = countAfter(t, open(t, standby.URL("original")+"&target_session_attrs=standby", postgres.Config{}), kept)
	require.ErrorIs(t, err, persistence.ErrUnavailable)
	require.ErrorContains(t, err, "is a standby")
}

func TestAnotherJournalsOffsetIsRefused(t *testing.T) {
	next := schemas(t, pgtest.Database(t), postgres.Config{})
	foreign := appendAt(t, next(t), "a", 1, 1)
	s := next(t)
	appendAt(t, s, "a", 1, 1)
	_, err := countAfter(t, s, foreign)
	require.ErrorIs(t, err, persistence.ErrOffsetAhead)
}

func TestReadingACopyBeginsNoEra(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	db, s := connectSQL(t, url), open(t, url, postgres.Config{})
	appendAt(t, s, "a", 1, 3)
	require.NoError(t, s.Close())
	// As on a server with fewer transactions, the counter is behind the stored positions.
	query(t, url, "UPDATE troupe.journal SET shift = shift - 1000000000")

	s = open(t, url, postgres.Config{})
	n, err := countAfter(t, s, persistence.Offset{})
	require.NoError(t, err)
	require.Equal(t, 3, n)
	require.Equal(t, 1, scalar[int](t, db, "SELECT count(*) FROM troupe.era"))
	appendAt(t, s, "a", 4, 4)
	require.Equal(t, 2, scalar[int](t, db, "SELECT count(*) FROM troupe.era"))

	// Replication delivers an event although an era has begun.
	query(t, url, "UPDATE troupe.event SET tx = tx + 1 WHERE seq = 3")
	late, err := s.OffsetOf(t.Context(), "a", 3)
	require.NoError(t, err)
	_, err = countAfter(t, s, late)
	require.NoError(t, err)
}

package postgres_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/postgres"
)

// These statements take the locks that a VACUUM and pg_dump hold while they run. Unlike those, they
// last for as long as a test needs them.
const (
	vacuumLock = "LOCK TABLE troupe.head IN SHARE UPDATE EXCLUSIVE MODE"
	backupLock = "LOCK TABLE troupe.journal, troupe.head, troupe.event, troupe.writer, troupe.era IN ACCESS SHARE MODE"
)

// hold runs sql in a transaction that stays open, and returns its connection.
func hold(t *testing.T, url, sql string) *pgx.Conn {
	t.Helper()
	conn := session(t, url)
	_, err := conn.Exec(t.Context(), "BEGIN; "+sql)
	require.NoError(t, err)
	return conn
}

// restarted returns a database with one event, whose next write needs a new era, as after a restart
// of the server.
func restarted(t *testing.T) (url string) {
	url = pgtest.Database(t)
	s := open(t, url, postgres.Config{Timeout: time.Minute})
	appendAt(t, s, "old", 1, 1)
	require.NoError(t, s.Close())
	query(t, url, "UPDATE troupe.era SET server = server - interval '1 hour'")
	return url
}

func appendFirst(t *testing.T, s *postgres.Store, id string) error {
	return s.Append(t.Context(), id, owner, persistencetest.Events(id, owner, 1, 1))
}

func TestTheFirstWritesAfterARestartDontWaitForMaintenance(t *testing.T) {
	t.Parallel()
	for name, lock := range map[string]string{"a vacuum": vacuumLock, "a backup": backupLock} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := restarted(t)
			maintenance := hold(t, url, lock)
			const nodes = 3
			results := make(chan error, nodes)
			for i := range nodes {
				s := open(t, url, postgres.Config{Timeout: time.Minute})
				go func() { results <- appendFirst(t, s, fmt.Sprint("new", i)) }()
			}
			for range nodes {
				require.NoError(t, <-results)
			}
			require.Equal(t, 2, selected[int](t, maintenance, "SELECT count(*) FROM troupe.era"))
		})
	}
}

// The open transaction has read the shift of the old era, as a writer of any release does. If the new
// era began before it commits, a reader could pass its event's position and miss the event.
func TestANewEraWaitsForAWriterDuringAVacuum(t *testing.T) {
	t.Parallel()
	url := restarted(t)
	hold(t, url, vacuumLock)
	writer := hold(t, url, `LOCK TABLE troupe.event IN ROW EXCLUSIVE MODE; SELECT FROM troupe.head WHERE id = 'old' FOR NO KEY UPDATE;
		SELECT set_config('test.shift', shift::text, true) FROM troupe.journal`)
	s, db := open(t, url, postgres.Config{Timeout: time.Minute}), connectSQL(t, url)
	result := make(chan error, 1)
	go func() { result <- appendFirst(t, s, "new") }()
	until(t, "the new era waits for the writer", func() bool {
		return scalar[bool](t, db, `SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND relation = 'troupe.journal'::regclass
			AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))`)
	})
	require.Empty(t, result)

	_, err := writer.Exec(t.Context(), `INSERT INTO troupe.event (id, seq, epoch, name, payload, crc, kind, slice, tx, nr)
		SELECT id, 2, epoch, name, payload, crc, kind, slice, current_setting('test.shift')::bigint + pg_current_xact_id()::text::bigint, 1
		FROM troupe.event; COMMIT`)
	require.NoError(t, err)
	require.NoError(t, <-result)
	require.True(t, scalar[bool](t, db, `SELECT (SELECT tx FROM troupe.event WHERE id = 'old' AND seq = 2) <= previous
		FROM troupe.era ORDER BY base DESC LIMIT 1`), "the writer's event belongs to the old era")
}

func TestAWriteNamesTheVacuumAndTheBackupThatBlockIt(t *testing.T) {
	t.Parallel()
	url := restarted(t)
	vacuum, backup := hold(t, url, vacuumLock), hold(t, url, backupLock)
	s := open(t, url, postgres.Config{Timeout: 4 * time.Second})
	err := failsWith(t, fmt.Sprintf("pg_cancel_backend(%d)", vacuum.PgConn().PID()), func() error { return appendFirst(t, s, "new") })
	require.ErrorIs(t, err, persistence.ErrUnavailable)
	require.ErrorContains(t, err, fmt.Sprint(backup.PgConn().PID()))
	require.ErrorContains(t, err, "stop its pg_dump")
	require.ErrorContains(t, s.Err(), "stop its pg_dump")

	_, err = backup.Exec(t.Context(), "ROLLBACK")
	require.NoError(t, err)
	until(t, "a write succeeds", func() bool {
		_, err := s.Claim(t.Context(), "new", owner)
		return err == nil
	})
}

func TestAChangeOfOwnerOffersToEndTheBackupThatBlocksIt(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	open(t, url, postgres.Config{Owner: "east", Timeout: time.Minute})
	hold(t, url, vacuumLock)
	hold(t, url, backupLock)
	failsWith(t, "stop its pg_dump", func() error {
		_, err := postgres.Open(t.Context(), url, postgres.Config{Owner: "west", TakeOverFrom: "east", Timeout: 4 * time.Second})
		return err
	})
}

func TestAChangeOfOwnerDoesntWaitForAVacuum(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	former := open(t, url, postgres.Config{Owner: "east", Timeout: time.Minute})
	appendAt(t, former, "x", 1, 1)
	hold(t, url, vacuumLock)
	open(t, url, postgres.Config{Owner: "west", TakeOverFrom: "east", Timeout: time.Minute})
	require.True(t, persistence.IsOwned(former.Append(t.Context(), "x", owner, persistencetest.Events("x", owner, 2, 2))))

	hold(t, url, backupLock)
	_, err := postgres.Open(t.Context(), url, postgres.Config{Owner: "stray", Timeout: time.Minute})
	require.True(t, persistence.IsOwned(err), "a process that is refused needs no lock: %v", err)
}

// A deployment with manual migrations can update Troupe without running any SQL.
func TestTheStoreWorksWithoutMigration7(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	role, restricted := newRole(t, url)
	query(t, url, postgres.SchemaOfRelease(t, 6))
	query(t, url, "GRANT USAGE ON SCHEMA troupe TO "+role+"; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA troupe TO "+role)
	appendInTurns(t, open(t, restricted, postgres.Config{Owner: "east", ManualMigration: true, Timeout: time.Minute}))
	appendInTurns(t, open(t, restricted, postgres.Config{Owner: "west", TakeOverFrom: "east", Timeout: time.Minute}))
	db, appliedSQL := connectSQL(t, url), "SELECT to_regproc('troupe.await_writers') IS NOT NULL"
	require.False(t, scalar[bool](t, db, appliedSQL))

	appendInTurns(t, open(t, url, postgres.Config{Owner: "west", Timeout: time.Minute}))
	require.True(t, scalar[bool](t, db, appliedSQL))
}

func TestAnAdministratorMayApplyMigration7(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	role, own := newRole(t, url)
	query(t, url, "CREATE SCHEMA troupe AUTHORIZATION "+role+"; ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC")
	query(t, own, postgres.SchemaOfRelease(t, 6))
	query(t, url, postgres.SchemaOfRelease(t, 7))
	appendInTurns(t, open(t, own, postgres.Config{Timeout: time.Minute})) // the first write begins an era
}

func TestWritesDontQueueBehindTheIndexOfSagas(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	s := open(t, url, postgres.Config{Timeout: time.Minute})
	// The trigger runs before the statement waits for its lock.
	query(t, url, `CREATE FUNCTION report() RETURNS event_trigger LANGUAGE plpgsql AS
			'BEGIN IF nextval(''public.attempts'') > 2 THEN RAISE ''waits %'', current_setting(''lock_timeout''); END IF; END';
		CREATE SEQUENCE attempts; CREATE EVENT TRIGGER report ON ddl_command_start WHEN TAG IN ('CREATE INDEX') EXECUTE FUNCTION report()`)
	hold(t, url, "LOCK TABLE troupe.event IN SHARE UPDATE EXCLUSIVE MODE")
	require.ErrorContains(t, s.IndexSagas(t.Context()), "waits 50ms", "the third attempt waits no longer than the first")
}

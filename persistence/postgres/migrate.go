package postgres

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/migration"
)

// SchemaError is returned if the version of the database tables doesn't match this program.
type SchemaError struct {
	// Schema is the name of the PostgreSQL schema that contains the tables.
	Schema string
	// Have is the version of the tables, 0 if there are none; Want is the version that this
	// program needs. They are equal if the tables only need a repair.
	Have, Want int
}

// Error describes the mismatch and how to resolve it.
func (e *SchemaError) Error() string {
	if e.Have > e.Want {
		return fmt.Sprintf("the tables of schema %s have version %d, this program knows versions up to %d: start a program that is at least as new as the one that finalized them",
			e.Schema, e.Have, e.Want)
	}
	needs := fmt.Sprintf(", this program needs version %d", e.Want)
	if e.Have == e.Want {
		needs = " and need a repair"
	}
	return fmt.Sprintf("the tables of schema %s have version %d%s: run the SQL that postgres.Migrations(%q, %d) returns, or let their owner open them without ManualMigration",
		e.Schema, e.Have, needs, e.Schema, e.Have)
}

// PendingContractions returns the names of the migrations that [Store.Finalize] would apply.
func (s *Store) PendingContractions(ctx context.Context) (names []string, err error) {
	err = s.onSchema(ctx, func(ctx context.Context, conn *pgx.Conn) error {
		state, err := s.migrator.state(ctx, conn)
		names = migration.Names(state.Pending(s.migrator.scripts, migration.Contract))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("pending contractions: %w", err)
	}
	return names, nil
}

// Finalize applies the pending contract migrations, which remove the parts of the schema that only
// earlier releases need. Call it once every process runs this release and no rollback is planned:
// afterwards, running processes of earlier releases fail, and can't open the journal again.
// Finalize is idempotent, and blocks for at most [Config.Timeout]. With [Config.ManualMigration],
// run the SQL of [Finalization] instead.
func (s *Store) Finalize(ctx context.Context) error {
	if err := s.onSchema(ctx, s.migrator.finalize); err != nil {
		return fmt.Errorf("finalize schema %s: %w", s.cfg.schema(), err)
	}
	return nil
}

// onSchema runs the schema operation f on a separate connection, so that it doesn't occupy a
// reader's or writer's connection while it waits for a lock. That connection exceeds the node's
// budget, so onSchema is only for operations that an operator requests.
func (s *Store) onSchema(ctx context.Context, f func(context.Context, *pgx.Conn) error) error {
	if s.closed.Load() {
		return persistence.ErrClosed
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.timeout())
	defer cancel()
	own, err := newPool(s.writing.uncapped, s.group, applicationPriority)
	if err != nil {
		return err
	}
	defer own.Close()
	return explainMigration(withConnection(ctx, own, s.cfg, func(conn *pgxpool.Conn) error { return f(ctx, conn.Conn()) }))
}

// permanentError is a mismatch between the schema and the program, which no retry resolves.
type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// explainMigration wraps a database error in persistence.ErrUnavailable, as [explain] does. It
// doesn't do so for a mismatch between the schema and the program, which no retry resolves.
func explainMigration(err error) error {
	if permanent, ok := errors.AsType[permanentError](err); ok {
		return permanent.error
	}
	return explain(err)
}

// These constants bound how long one attempt of a migration waits for a table lock; the wait
// doubles with each attempt. All later statements on the table queue behind the migration, so
// minLockWait is shorter than an append's lock timeout. maxLockWait exceeds the server's default
// deadlock_timeout, after which the server cancels an autovacuum that holds the lock.
const (
	minLockWait = 50 * time.Millisecond
	maxLockWait = 1500 * time.Millisecond
)

type migrator struct {
	cfg     Config
	scripts []migration.Script
	// yields limits the wait for another process's migration like a wait for a table. It is for work
	// on a connection that writes need.
	yields bool
}

func newMigrator(cfg Config, files fs.FS) (migrator, error) {
	if err := cfg.Validate(); err != nil {
		return migrator{}, err
	}
	scripts, err := migration.Load(files)
	return migrator{cfg: cfg, scripts: scripts}, err
}

// schemaState holds the migrations that a schema records as applied, and the names of the repairs
// that it needs.
type schemaState struct {
	migration.State
	repairs []string
}

// state reads which migrations the schema has and which repairs it needs. It fails if the schema is
// newer than this program, or its recorded migrations differ from the program's scripts.
func (m migrator) state(ctx context.Context, conn *pgx.Conn) (st schemaState, err error) {
	schema := m.cfg.schema()
	var tables []string
	err = conn.QueryRow(ctx, "SELECT array_agg(tablename::text) FROM pg_tables WHERE schemaname = $1", schema).Scan(&tables)
	if err != nil || !slices.Contains(tables, "migration") {
		return st, err
	}
	b := &pgx.Batch{}
	b.Queue(qualify("SELECT coalesce(max(version), 0) FROM @migration", schema)).QueryRow(func(row pgx.Row) error { return row.Scan(&st.Version) })
	if slices.Contains(tables, "migration_checksum") {
		b.Queue(qualify("SELECT json_object_agg(version, checksum) FROM @migration_checksum", schema)).
			QueryRow(func(row pgx.Row) error { return row.Scan(&st.Checksums) })
	}
	for _, repair := range schemaRepairs() {
		b.Queue(qualify("SELECT WHERE "+repair.needed, schema)).Query(func(rows pgx.Rows) error {
			if rows.Next() {
				st.repairs = append(st.repairs, repair.name)
			}
			return rows.Err()
		})
	}
	if err := conn.SendBatch(ctx, b).Close(); err != nil {
		return st, err
	}
	if st.Version > len(m.scripts) {
		return st, permanentError{&SchemaError{Schema: schema, Have: st.Version, Want: len(m.scripts)}}
	}
	if err := st.Verify(m.scripts, qualify("@migration_checksum", schema)); err != nil {
		return st, permanentError{err}
	}
	return st, nil
}

// optionalMigration is applied like any other, but the program also works without it: it only keeps
// a VACUUM or a backup from delaying writes. So a deployment whose user may not migrate the schema
// can still start.
const optionalMigration = "0007_maintenance.expand.sql"

// mismatch returns a [*SchemaError], possibly wrapped, if the schema described by st needs a
// migration or a repair before this program can use it.
func (m migrator) mismatch(st schemaState) error {
	e := &SchemaError{Schema: m.cfg.schema()}
	missing := false
	for _, s := range m.scripts {
		if s.Kind == migration.Contract {
			continue
		}
		earlier := e.Want
		e.Want = s.Version
		missing = missing || !st.Applied(s) && s.Name != optionalMigration
		if e.Have == earlier && st.Applied(s) {
			e.Have = s.Version
		}
	}
	switch {
	case len(st.repairs) > 0:
		return fmt.Errorf("%w (%s)", e, strings.Join(st.repairs, "; "))
	case missing:
		return e
	}
	return nil
}

// migrate creates, repairs or expands the tables as needed. With ManualMigration, or if the user
// lacks the privileges, it only checks that they are usable.
func (m migrator) migrate(ctx context.Context, conn *pgx.Conn) error {
	st, err := m.state(ctx, conn)
	if err != nil {
		return err
	}
	mismatch := m.mismatch(st)
	if !m.cfg.ManualMigration {
		err = m.upgrade(ctx, conn, st)
		if c := code(err); c != insufficientPrivilege && (c != readOnlyTransaction || mismatch != nil) {
			return err
		}
	}
	switch {
	case mismatch == nil: // the program works without what may still be missing
		return nil
	case err != nil:
		return permanentError{fmt.Errorf("this user may not migrate the schema (%w); %w", err, mismatch)}
	}
	return permanentError{mismatch}
}

// upgrade applies the pending repairs and base migrations, which create the schema that every
// supported release knows. It then applies the expand migrations, which extend the schema without
// breaking earlier releases. Each expand migration has its own transaction, so that few tables are
// locked at a time.
func (m migrator) upgrade(ctx context.Context, conn *pgx.Conn, st schemaState) error {
	if m.breaksOlder(st) {
		if err := m.awaitOlder(ctx, conn); err != nil {
			return err
		}
	}
	base := st.Pending(m.scripts, migration.Base)
	if len(base)+len(st.repairs)+len(st.Unrecorded(m.scripts)) > 0 {
		if err := m.run(ctx, conn, "the base migrations", m.baseSteps(0)...); err != nil {
			return err
		}
	}
	return m.apply(ctx, conn, st.Pending(m.scripts, migration.Expand))
}

func (m migrator) finalize(ctx context.Context, conn *pgx.Conn) error {
	st, err := m.state(ctx, conn)
	if err != nil {
		return err
	}
	if err := m.mismatch(st); err != nil { // the database was replaced after Open
		return permanentError{err}
	}
	pending := st.Pending(m.scripts, migration.Contract)
	advice := fmt.Sprintf("let the owner of the tables run the SQL that postgres.Finalization(%q) returns", m.cfg.schema())
	if len(pending) > 0 && m.cfg.ManualMigration {
		return permanentError{errors.New("ManualMigration is set: " + advice)}
	}
	if err = m.apply(ctx, conn, pending); code(err) == insufficientPrivilege {
		return permanentError{fmt.Errorf("%w: %s", err, advice)}
	}
	return err
}

// apply runs each script in its own transaction. It then verifies the schema again, because a
// different build of the program may have migrated it first.
func (m migrator) apply(ctx context.Context, conn *pgx.Conn, scripts []migration.Script) error {
	for _, s := range scripts {
		if err := m.run(ctx, conn, "migration "+s.Name, scriptStep(s)); err != nil {
			return err
		}
	}
	if len(scripts) == 0 {
		return nil
	}
	_, err := m.state(ctx, conn)
	return err
}

// run runs steps in one transaction, and retries while tables are locked, until shortly before the
// deadline of ctx. The transaction is a single message, so a process that freezes holds no lock.
func (m migrator) run(ctx context.Context, conn *pgx.Conn, what string, steps ...step) error {
	return m.retry(ctx, what, func(wait time.Duration) error { return m.attempt(ctx, conn, wait, steps...) })
}

// attempt runs steps in one transaction, which waits at most the duration wait for each lock.
func (m migrator) attempt(ctx context.Context, conn *pgx.Conn, wait time.Duration, steps ...step) error {
	left := m.timeLeft(ctx)
	_, err := conn.PgConn().Exec(ctx, m.transactionSQL(steps, max(min(wait, left/2), time.Millisecond), max(left, time.Millisecond))).ReadAll()
	if err == nil || unanswered(err) {
		return err
	}
	if _, failed := conn.Exec(ctx, "ROLLBACK"); failed != nil {
		return fmt.Errorf("%v, and the rollback failed: %w", err, failed) // not wrapping err prevents a retry
	}
	return err
}

// retry calls attempt with growing waits for locks, until it isn't blocked or the deadline of ctx is
// near. what names the operation in errors.
func (m migrator) retry(ctx context.Context, what string, attempt func(wait time.Duration) error) error {
	for failures := 0; ; failures++ {
		wait := actor.Backoff{Min: minLockWait, Max: maxLockWait}.Delay(failures, nil)
		err := attempt(wait)
		switch c := code(err); {
		case err == nil:
			return nil
		case c == queryCanceled:
			return fmt.Errorf("%w: %s was rolled back: %w: it took longer than Timeout, or waited for another migration; raise Timeout, or run the SQL of postgres.Migrations or postgres.Finalization",
				persistence.ErrUnavailable, what, err)
		case c != lockNotAvailable && c != deadlockDetected:
			return fmt.Errorf("%s: %w", what, err)
		case m.timeLeft(ctx) < 2*wait || !sleep(ctx, wait): // the statements that queued up run meanwhile
			return fmt.Errorf("%w: %s was rolled back: %w: a long transaction, such as a backup or another migration, uses the tables; find it in pg_stat_activity, and try again when it has ended",
				persistence.ErrUnavailable, what, err)
		}
	}
}

// timeLeft returns the statement timeout for a migration: the time until the deadline of ctx, less
// a margin for the server's answer to arrive. Without a deadline, it returns Config.Timeout.
func (m migrator) timeLeft(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline) - min(m.cfg.timeout()/5, time.Until(deadline)/2)
	}
	return m.cfg.timeout()
}

// sleep waits for d. It returns false if ctx is done first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

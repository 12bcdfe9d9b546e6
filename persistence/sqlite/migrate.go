package sqlite

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/troupe-go/troupe/persistence/internal/migration"
)

// migrations holds the migration scripts. Never edit a script; CONTRIBUTING.md explains how to add
// one.
//
//go:embed migrations/*.sql
var migrations embed.FS

// PendingContractions returns the names of the migrations that [Store.Finalize] would apply.
func (s *Store) PendingContractions(ctx context.Context) ([]string, error) {
	var st migration.State
	err := s.begin(ctx)
	if err == nil {
		st, err = s.migrator.state(ctx, s.readers.db)
	}
	if err != nil {
		return nil, fmt.Errorf("pending contractions: %w", explain(s.path, err))
	}
	return migration.Names(st.Pending(s.migrator.scripts, migration.Contract)), nil
}

// Finalize applies the pending contract migrations, which remove the parts of the schema that only
// earlier releases need. Call it once every process runs this release and no rollback is planned:
// afterwards, running processes of earlier releases fail, and can't open the file again. Finalize
// is idempotent. It waits at most [Config.BusyTimeout] for other writers.
func (s *Store) Finalize(ctx context.Context) error {
	pending, err := s.PendingContractions(ctx)
	if err == nil && len(pending) > 0 {
		err = s.finalize(ctx)
	}
	if err != nil {
		return fmt.Errorf("finalize schema: %w", err)
	}
	return nil
}

func (s *Store) finalize(ctx context.Context) error {
	db, err := openWriter(s.path, s.migrator.cfg)
	if err != nil {
		return err
	}
	err = s.migrator.transact(ctx, db, func(conn *sql.Conn) error { return s.migrator.apply(ctx, conn, migration.Contract) })
	return errors.Join(explain(s.path, lockedBy(s.path, err)), db.Close())
}

// minMigrationLimit is the lower bound of the time limit for migrations, which block the writes of
// other processes. The limit is BusyTimeout if that is longer.
const minMigrationLimit = 2 * time.Second

type migrator struct {
	cfg     Config
	scripts []migration.Script
}

func newMigrator(cfg Config, files fs.FS) (migrator, error) {
	scripts, err := migration.Load(files)
	return migrator{cfg, scripts}, err
}

// transact runs work in a transaction that has the write lock, and retries while another process
// has it.
func (m migrator) transact(ctx context.Context, db *sql.DB, work func(*sql.Conn) error) error {
	return retryWhileBusy(m.cfg.busyTimeout(), func() bool { return ctx.Err() == nil }, func() error {
		conn, err := db.Conn(ctx)
		if err != nil {
			return err
		}
		// After an interrupt, SQLite has rolled back already and the connection may be closed.
		defer func() { _ = conn.Close() }()
		if _, err := conn.ExecContext(ctx, "BEGIN IMMEDIATE"); err != nil {
			return err
		}
		if err = work(conn); err == nil {
			_, err = conn.ExecContext(ctx, "COMMIT")
		}
		if err != nil {
			_, _ = conn.ExecContext(context.WithoutCancel(ctx), "ROLLBACK")
		}
		return err
	})
}

const recordTablesSQL = `CREATE TABLE IF NOT EXISTS schema_version (version INTEGER PRIMARY KEY, name TEXT NOT NULL) STRICT;
CREATE TABLE IF NOT EXISTS migration_checksum (version INTEGER PRIMARY KEY, name TEXT NOT NULL, checksum TEXT NOT NULL) STRICT`

// apply runs the pending migrations of the given kinds in conn's open transaction, and records any
// missing checksums.
func (m migrator) apply(ctx context.Context, conn *sql.Conn, kinds ...migration.Kind) error {
	var tables, ours int
	err := conn.QueryRowContext(ctx,
		"SELECT count(*), count(*) FILTER (WHERE name = 'schema_version') FROM sqlite_schema WHERE type = 'table'").Scan(&tables, &ours)
	if err != nil {
		return err
	}
	if tables > 0 && ours == 0 {
		return errors.New("it is a database of another program; choose another path")
	}
	if _, err := conn.ExecContext(ctx, recordTablesSQL); err != nil {
		return err
	}
	st, err := m.state(ctx, conn)
	if err != nil {
		return err
	}
	for _, s := range st.Unrecorded(m.scripts) {
		if err := recordChecksum(ctx, conn, s); err != nil {
			return err
		}
	}
	limited, limit := ctx, max(m.cfg.busyTimeout(), minMigrationLimit)
	if tables > 0 { // other processes may be waiting to write
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	for _, s := range m.scripts {
		if st.Applied(s) || !slices.Contains(kinds, s.Kind) {
			continue
		}
		switch err := runScript(limited, conn, s); {
		case err != nil && limited.Err() != nil && ctx.Err() == nil:
			return fmt.Errorf("migration %s was rolled back, because it kept other processes from writing for %v; open the file once with a higher BusyTimeout", s.Name, limit)
		case err != nil:
			return fmt.Errorf("migration %s: %w", s.Name, err)
		}
	}
	return nil
}

func runScript(ctx context.Context, conn *sql.Conn, s migration.Script) error {
	if _, err := conn.ExecContext(ctx, s.SQL); err != nil {
		return err
	}
	if s.Kind != migration.Expand {
		if _, err := conn.ExecContext(ctx, "INSERT INTO schema_version (version, name) VALUES (?, ?)", s.Version, s.Name); err != nil {
			return err
		}
	}
	return recordChecksum(ctx, conn, s)
}

func recordChecksum(ctx context.Context, conn *sql.Conn, s migration.Script) error {
	_, err := conn.ExecContext(ctx, "INSERT OR REPLACE INTO migration_checksum (version, name, checksum) VALUES (?, ?, ?)", s.Version, s.Name, s.Checksum)
	return err
}

type querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// state reads the file's schema version and migration checksums. It returns an error if they are
// incompatible with this program.
func (m migrator) state(ctx context.Context, q querier) (st migration.State, err error) {
	if err := q.QueryRowContext(ctx, "SELECT coalesce(max(version), 0) FROM schema_version").Scan(&st.Version); err != nil {
		return st, err
	}
	if st.Version > len(m.scripts) {
		return st, fmt.Errorf("the file has schema version %d, this program knows versions up to %d; use a program that is at least as new as the one that finalized it",
			st.Version, len(m.scripts))
	}
	rows, err := q.QueryContext(ctx, "SELECT version, checksum FROM migration_checksum")
	if err != nil {
		return st, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	st.Checksums = map[int]string{}
	for rows.Next() {
		var version int
		var checksum string
		if err := rows.Scan(&version, &checksum); err != nil {
			return st, err
		}
		st.Checksums[version] = checksum
	}
	if err := rows.Err(); err != nil {
		return st, err
	}
	return st, st.Verify(m.scripts, "migration_checksum")
}

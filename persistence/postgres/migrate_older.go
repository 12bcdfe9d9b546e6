package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-go/troupe/persistence"
)

// breakingVersion is the base migration after which running processes of earlier releases can neither read
// nor write. They can't be kept working, because their appends ignore the claims of writers.
const breakingVersion = 5

// olderWait is how long Open waits for the connections of other processes to close.
const olderWait = 2 * time.Second

// breaksOlder reports whether an upgrade of the schema makes the processes fail that use it now.
func (m migrator) breaksOlder(st schemaState) bool {
	return st.Version > 0 && st.Version < breakingVersion || slices.Contains(st.repairs, eventOrderRepair)
}

// awaitOlder holds a breaking upgrade back. It returns nil once no other process is connected under the
// same application_name, or another process has upgraded the schema. Processes that wait here have another
// application_name meanwhile, so that they don't hold each other back.
func (m migrator) awaitOlder(ctx context.Context, conn *pgx.Conn) (err error) {
	const renameSQL = "SELECT set_config('application_name', $1, false)"
	name := conn.PgConn().ParameterStatus("application_name")
	if _, err := conn.Exec(ctx, renameSQL, "troupe: waiting to migrate"); err != nil {
		return err
	}
	defer func() {
		if err == nil {
			_, err = conn.Exec(ctx, renameSQL, name)
		}
	}()
	for until := time.Now().Add(min(olderWait, m.timeLeft(ctx)/2)); ; {
		// While another process migrates, wait for its result.
		var others int
		var migrating bool
		err := conn.QueryRow(ctx, `SELECT count(*), EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND granted AND objid = hashtext($2)::oid
				AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))
			FROM pg_stat_activity WHERE datname = current_database() AND application_name = $1`, name, "troupe:"+m.cfg.schema()).Scan(&others, &migrating)
		if err != nil || others == 0 {
			return err
		}
		st, err := m.state(ctx, conn)
		if err != nil || !m.breaksOlder(st) {
			return err
		}
		if time.Now().After(until) && !migrating || !sleep(ctx, minLockWait) {
			return permanentError{errors.Join(fmt.Errorf("%w: this upgrade makes running processes of the earlier release fail, and %d connections with application_name %q are open; "+
				"stop those processes and start again. If the connections belong to another schema or to a connection pooler, migrate manually",
				persistence.ErrUnavailable, others, name), m.mismatch(st))}
		}
	}
}

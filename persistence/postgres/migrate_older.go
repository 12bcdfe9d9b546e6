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

// breakingVersion is the number of the base migration after which running processes of earlier
// releases can neither read nor write. They must be locked out, because their appends wouldn't
// invalidate the heads that newer writers have cached.
const breakingVersion = 5

// olderWait is how long Open waits for other processes to disconnect before it gives up on a
// migration that would break them.
const olderWait = 2 * time.Second

// breaksOlder reports whether upgrading the schema from st would break running processes of an
// earlier release.
func (m migrator) breaksOlder(st schemaState) bool {
	return st.Version > 0 && st.Version < breakingVersion || slices.Contains(st.repairs, eventOrderRepair)
}

// awaitOlder delays an upgrade that would break running processes of an earlier release. It returns
// nil once no other process is connected with the same application_name, or another process has
// upgraded the schema. It normally fails after olderWait. While it waits, it changes its own
// application_name, so that waiting processes don't count each other.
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

package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/troupe-go/troupe/persistence"
)

// disconnectWait is how long checkExclusive waits for the server to notice that other processes
// have exited.
const disconnectWait = time.Second

// checkExclusive returns an error if another process still uses the journal after a wait of up to
// disconnectWait. Open calls it before it permits repairs.
func checkExclusive(ctx context.Context, conn *pgx.Conn, cfg Config) error {
	for until := time.Now().Add(disconnectWait); ; time.Sleep(lockRetry) {
		err := checkConnections(ctx, conn, cfg)
		if err == nil {
			err = checkHeartbeats(ctx, conn, cfg)
		}
		if !errors.Is(err, persistence.ErrUnavailable) || time.Now().After(until) {
			return err
		}
	}
}

// connectedSQL counts the other connections to the journal, and lists their hosts. It recognises
// them by their advisory lock, or by the application_name, which also reveals a connection that holds
// no such lock. If $1 is true, the store is behind a pooler and the name is ignored, because a
// pooler's idle connections keep the name of their last client.
const connectedSQL = `SELECT count(*), coalesce(string_agg(DISTINCT host(client_addr), ', '), '') FROM pg_stat_activity a
	WHERE datname = current_database() AND pid <> pg_backend_pid() AND leader_pid IS NULL
	AND (NOT $1 AND application_name = current_setting('application_name') OR ` + holdsSessionLockSQL + `)`

// checkConnections returns an error if any connection besides conn appears to use this journal (see
// connectedSQL). Unrelated connections to the database don't count. The error gives the number of
// connections and their client hosts.
func checkConnections(ctx context.Context, conn *pgx.Conn, cfg Config) error {
	var others int
	var whose string
	if err := conn.QueryRow(ctx, connectedSQL, sessionOf(conn).pooled, cfg.schema()).Scan(&others, &whose); err != nil || others == 0 {
		return err
	}
	if whose != "" {
		whose = " from " + whose
	}
	return fmt.Errorf("%w: other processes use the journal (%d connections%s); stop them before you repair it; if these are the idle connections of a pooler, connect through the pooler",
		persistence.ErrUnavailable, others, whose)
}

// checkHeartbeats returns an error if another process has recently written a heartbeat row, which
// shows that it has the journal open.
func checkHeartbeats(ctx context.Context, conn *pgx.Conn, cfg Config) error {
	var others int
	err := conn.QueryRow(ctx, qualify(heartbeatsSQL, cfg.schema()), heartbeatMaxAge).Scan(&others)
	switch {
	case code(err) == undefinedTable: // a new journal
		return nil
	case err != nil || others == 0:
		return err
	}
	return fmt.Errorf("%w: other processes use the journal (%d through a pooler, or with their own pool settings); stop them before you repair it; one that was killed counts for %v",
		persistence.ErrUnavailable, others, heartbeatMaxAge)
}

var errNoRepair = fmt.Errorf("%w: the journal wasn't opened for repairs; stop all nodes and set Config.Repair", persistence.ErrInvalid)

const (
	readHeadSQL   = `SELECT greatest(known_to, ` + lastSQL + `), deleted_to, fence FROM @head WHERE id = $1`
	countSQL      = `SELECT count(*) FROM @event WHERE id = $1 AND seq > $2 AND seq <= $3`
	trimEventsSQL = `DELETE FROM @event WHERE id = $1 AND (seq <= $2 OR seq > $3)`
	removeHeadSQL = `DELETE FROM @head WHERE id = $1`
	setHeadSQL    = `INSERT INTO @head (id, known_to, deleted_to, fence) VALUES ($1, $2, $3, $4)
		ON CONFLICT (id) DO UPDATE SET known_to = excluded.known_to, deleted_to = excluded.deleted_to, fence = excluded.fence`
)

// ReadHead implements [persistence.Repairer].
func (s *Store) ReadHead(ctx context.Context, id string) (h persistence.Head, err error) {
	if err := persistence.CheckID(id); err != nil {
		return h, fmt.Errorf("read head: %w", err)
	}
	var highest, deletedTo int64
	var fence []byte
	err = s.read(ctx, func(ctx context.Context) error {
		return s.readers.QueryRow(ctx, s.sql(readHeadSQL), id).Scan(&highest, &deletedTo, &fence)
	})
	if errors.Is(err, pgx.ErrNoRows) {
		return h, nil
	}
	if err == nil {
		h.Highest, h.DeletedTo = uint64(highest), uint64(deletedTo)
		h.Fence, err = decodeEpoch(fence)
	}
	if err != nil {
		return persistence.Head{}, fmt.Errorf("read head: %w", err)
	}
	return h, nil
}

// setHeadTimeout replaces Config.Timeout for the statements of SetHead, whose time grows with the
// number of events.
const setHeadTimeout = time.Hour

// SetHead implements [persistence.Repairer]. It is one transaction, so an interrupted repair
// changes nothing. Config.Timeout limits its waits for connections and locks; the deletion may take
// up to an hour.
func (s *Store) SetHead(ctx context.Context, id string, h persistence.Head) error {
	err := persistence.CheckID(id)
	switch {
	case err != nil:
	case s.closed.Load():
		err = persistence.ErrClosed
	case !s.cfg.Repair:
		err = errNoRepair
	default:
		limited, cancel := context.WithTimeout(ctx, setHeadTimeout)
		defer cancel()
		err = withConnection(limited, s.writing, s.cfg, func(conn *pgxpool.Conn) error {
			return commitFunc(limited, conn.Conn(), s.cfg, func(tx pgx.Tx) error { return s.setHead(limited, tx, id, h) })
		})
		if errors.Is(err, errUnconfirmed) {
			err = fmt.Errorf("%w: %w", persistence.ErrInDoubt, err)
		} else if err != nil && ctx.Err() == nil {
			err = explain(mapDeadline(err))
		}
	}
	if err != nil {
		return fmt.Errorf("set head: %w", err)
	}
	return nil
}

// setHead replaces the head of id with h. It deletes the events up to h.DeletedTo, and the events
// and snapshots after h.Highest. A zero h removes the head.
func (s *Store) setHead(ctx context.Context, tx pgx.Tx, id string, h persistence.Head) error {
	// As in checkOwner, wait for the writes in progress, and invalidate the cached heads of all
	// writers.
	for _, sql := range []string{"SET LOCAL statement_timeout = 0", lockEventsSQL, "LOCK TABLE @head IN EXCLUSIVE MODE", revokeAllSQL} {
		if _, err := tx.Exec(ctx, s.sql(sql)); err != nil {
			return err
		}
	}
	var stored uint64
	if err := tx.QueryRow(ctx, s.sql(countSQL), id, bounded(h.DeletedTo), bounded(h.Highest)).Scan(&stored); err != nil {
		return err
	}
	if err := h.CheckStored(id, stored); err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, s.sql(trimEventsSQL), id, bounded(h.DeletedTo), bounded(h.Highest)); err != nil {
		return err
	}
	if _, err := tx.Exec(ctx, s.sql(dropSnapshotsSQL), id, bounded(h.Highest)+1, bounded(persistence.SeqMax), nil); err != nil {
		return err
	}
	if h == (persistence.Head{}) {
		_, err := tx.Exec(ctx, s.sql(removeHeadSQL), id)
		return err
	}
	_, err := tx.Exec(ctx, s.sql(setHeadSQL), id, bounded(h.Highest), bounded(h.DeletedTo), encodeEpoch(h.Fence))
	return err
}

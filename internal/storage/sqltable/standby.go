package sqltable

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/internal/base/doubling"
)

// These statements verify that a commit has reached the synchronous standbys. If the wait for a
// standby is cancelled, PostgreSQL reports success with a warning, which database/sql doesn't
// expose. So the Writer has to query the standbys' progress.
const (
	// serverSQL returns the server's start time, which identifies the running instance. The result
	// doesn't depend on the session's time zone.
	serverSQL = `extract(epoch FROM pg_postmaster_start_time())::text`
	// durableSQL makes the commit of the current transaction wait for the disk, as the journal's
	// commits do.
	durableSQL = `CASE WHEN current_setting('synchronous_commit') = 'off' THEN set_config('synchronous_commit', 'on', true) END`
	// replicatedSQL is true if commits with durableSQL wait for a standby.
	replicatedSQL = `(current_setting('synchronous_standby_names') <> '' AND current_setting('synchronous_commit') <> 'local')`
	// standbysSQL checks replication up to the WAL position $1, or up to the current position if $1
	// is empty. It returns that position, the server's id, and three counts: the standbys that a
	// commit requires, those whose state this user can't see, and the synchronous ones that have
	// reached the position. It returns no row if replication isn't synchronous.
	standbysSQL = `SELECT lsn::text, ` + serverSQL + `,
		coalesce(substring(current_setting('synchronous_standby_names') FROM '(\d+)\s*\(')::integer, 1),
		count(*) FILTER (WHERE pid IS NOT NULL AND state IS NULL),
		count(*) FILTER (WHERE sync_state IN ('sync', 'quorum')
			AND CASE current_setting('synchronous_commit') WHEN 'remote_write' THEN write_lsn ELSE flush_lsn END >= lsn)
		FROM (SELECT coalesce(nullif($1::text, '')::pg_lsn, pg_current_wal_flush_lsn()) AS lsn) wal
		LEFT JOIN pg_stat_replication ON true WHERE ` + replicatedSQL + ` GROUP BY lsn`
	// barrierSQL writes to the WAL and to no table. Its commit waits for the standbys, which then have
	// all earlier commits too.
	barrierSQL = `SELECT pg_logical_emit_message(true, 'troupe', ''), ` + durableSQL
)

const (
	// maxStandbyWait limits the wait for standbys after a commit.
	maxStandbyWait = 10 * time.Second
	// maxStandbyPoll is the longest pause between two queries for the standbys' progress.
	maxStandbyPoll = 100 * time.Millisecond
	// settingsMaxAge is how long Exec caches the finding that the server has no synchronous
	// standby.
	settingsMaxAge = 50 * time.Millisecond
)

// server holds a PostgreSQL server's identity and commit settings. The identity matters because a
// pooler may send each transaction to a different server, and after a failover the new server can't
// confirm the last commit.
type server struct {
	id         string // the server's start time, which identifies the instance
	replicated bool   // commits may wait for a standby
	durable    bool   // commits wait for the disk by default (synchronous_commit isn't off)
	asked      time.Time
}

// describe returns the identity and commit settings of conn's server. If the server has no
// synchronous standby, the result is cached for settingsMaxAge.
func (w *Writer) describe(ctx context.Context, conn *sql.Conn) (server, error) {
	if known := w.unreplicated.Load(); known != nil && time.Since(known.asked) < settingsMaxAge {
		return *known, nil
	}
	s := server{asked: time.Now()}
	// Some hosted servers have no WAL functions, so this query uses none.
	const settingsSQL = `, current_setting('synchronous_standby_names') <> '', current_setting('synchronous_commit') <> 'off'`
	err := conn.QueryRowContext(ctx, "SELECT "+serverSQL+settingsSQL).Scan(&s.id, &s.replicated, &s.durable)
	if err == nil && !s.replicated {
		w.unreplicated.Store(&s)
	}
	return s, err
}

// confirm waits until conn's last commit has reached the synchronous standbys, if there are any. s
// is the result of describe from before that commit.
func (w *Writer) confirm(ctx context.Context, conn *sql.Conn, s server) (err error) {
	if !s.replicated { // that may have changed during a slow statement
		if s, err = w.describe(ctx, conn); err != nil || !s.replicated {
			return unconfirmed(err)
		}
	}
	return awaitStandbys(ctx, conn, s.id)
}

// awaitStandbys waits, for at most maxStandbyWait, until conn's last commit has reached the
// synchronous standbys. It fails if conn no longer leads to the server serverID, which performed
// the commit.
func awaitStandbys(ctx context.Context, conn *sql.Conn, serverID string) error {
	ctx, cancel := context.WithTimeout(ctx, maxStandbyWait)
	defer cancel()
	var lsn string
	for polls := 0; ; polls++ {
		var answering string
		var needed, hidden, confirmed int
		err := conn.QueryRowContext(ctx, standbysSQL, lsn).Scan(&lsn, &answering, &needed, &hidden, &confirmed)
		switch {
		case errors.Is(err, sql.ErrNoRows): // the operator has switched synchronous replication off
			return sameServer(ctx, conn, serverID)
		case err != nil:
			return unconfirmed(err)
		case answering != serverID:
			return unconfirmed(errOtherServer)
		case confirmed >= needed:
			return nil
		case hidden >= needed:
			// This user can't see the standbys' progress, so let a second commit wait for them.
			if _, err := conn.ExecContext(ctx, barrierSQL); err != nil {
				return unconfirmed(err)
			}
			return sameServer(ctx, conn, serverID)
		}
		select {
		case <-time.After(doubling.Pause(time.Millisecond, maxStandbyPoll, polls)):
		case <-ctx.Done():
			return unconfirmed(ctx.Err())
		}
	}
}

var errOtherServer = errors.New("a proxy has moved the connection to another server")

// sameServer returns an error unless conn leads to the server with this id.
func sameServer(ctx context.Context, conn *sql.Conn, serverID string) error {
	var answering string
	err := conn.QueryRowContext(ctx, "SELECT "+serverSQL).Scan(&answering)
	if err == nil && answering != serverID {
		err = errOtherServer
	}
	return unconfirmed(err)
}

// errUnconfirmed means that a write is committed, but may not survive a failover.
var errUnconfirmed = errors.New("the write is committed, but no synchronous standby is known to have it, so a failover may lose it")

func unconfirmed(cause error) error {
	if cause == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", errUnconfirmed, cause)
}

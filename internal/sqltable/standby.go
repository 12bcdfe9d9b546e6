package sqltable

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"
)

// If the wait for a synchronous standby is cancelled, PostgreSQL reports a successful commit and adds a
// warning, which database/sql doesn't pass on. So the server is asked how far its standbys have got.
const (
	// replicatedSQL is true if commits wait for a standby.
	replicatedSQL = `(current_setting('synchronous_standby_names') <> '' AND current_setting('synchronous_commit') NOT IN ('off', 'local'))`
	// standbysSQL counts the standbys that a commit needs, those whose state is hidden from this user, and
	// the synchronous ones that have the WAL up to $1, or up to its present end.
	standbysSQL = `SELECT lsn::text, pg_postmaster_start_time()::text,
		coalesce(substring(current_setting('synchronous_standby_names') FROM '(\d+)\s*\(')::integer, 1),
		count(*) FILTER (WHERE pid IS NOT NULL AND state IS NULL),
		count(*) FILTER (WHERE sync_state IN ('sync', 'quorum')
			AND CASE current_setting('synchronous_commit') WHEN 'remote_write' THEN write_lsn ELSE flush_lsn END >= lsn)
		FROM (SELECT coalesce(nullif($1::text, '')::pg_lsn, pg_current_wal_flush_lsn()) AS lsn) wal
		LEFT JOIN pg_stat_replication ON true WHERE ` + replicatedSQL + ` GROUP BY lsn`
	// barrierSQL writes to the WAL and to no table. Its commit waits for the standbys, which then have
	// all earlier commits too.
	barrierSQL = `SELECT pg_logical_emit_message(true, 'troupe', '')`
)

const (
	// standbyWaitMax limits the wait for standbys after a commit.
	standbyWaitMax = 10 * time.Second
	// standbyPollMax is the longest pause between two queries for their state.
	standbyPollMax = 100 * time.Millisecond
	// settingsMaxAge is how long Exec relies on the answer that there is no synchronous standby.
	settingsMaxAge = 50 * time.Millisecond
)

// confirm waits until the synchronous standbys, if there are any, have what conn has committed.
func (w *Writer) confirm(ctx context.Context, conn *sql.Conn) error {
	now := time.Now()
	if at := w.unreplicated.Load(); at != nil && now.Sub(*at) < settingsMaxAge {
		return nil
	}
	var replicated bool
	// Some hosted servers have no WAL functions, so the settings are read first.
	if err := conn.QueryRowContext(ctx, "SELECT current_setting('synchronous_standby_names') <> ''").Scan(&replicated); err != nil {
		return unconfirmed(err)
	}
	if replicated {
		return awaitStandbys(ctx, conn)
	}
	w.unreplicated.Store(&now)
	return nil
}

// awaitStandbys waits until the synchronous standbys have what conn has committed.
func awaitStandbys(ctx context.Context, conn *sql.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, standbyWaitMax)
	defer cancel()
	var lsn, server string
	for pause := time.Millisecond; ; pause = min(2*pause, standbyPollMax) {
		var started string
		var needed, hidden, confirmed int
		err := conn.QueryRowContext(ctx, standbysSQL, lsn).Scan(&lsn, &started, &needed, &hidden, &confirmed)
		switch {
		case errors.Is(err, sql.ErrNoRows): // the operator has switched synchronous replication off
			return sameServer(ctx, conn, server)
		case err != nil:
			return unconfirmed(err)
		case server != "" && started != server:
			return unconfirmed(errOtherServer)
		case confirmed >= needed:
			return nil
		case hidden >= needed:
			_, err := conn.ExecContext(ctx, barrierSQL)
			return unconfirmed(err)
		}
		server = started
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return unconfirmed(ctx.Err())
		}
	}
}

var errOtherServer = errors.New("a proxy has moved the connection to another server")

// sameServer returns an error unless conn leads to the server that started at the given time, if one is given.
func sameServer(ctx context.Context, conn *sql.Conn, server string) error {
	if server == "" {
		return nil
	}
	var started string
	err := conn.QueryRowContext(ctx, "SELECT pg_postmaster_start_time()::text").Scan(&started)
	if err == nil && started != server {
		err = errOtherServer
	}
	return unconfirmed(err)
}

// errUnconfirmed says that a write is committed, but may not survive a failover.
var errUnconfirmed = errors.New("the write is committed, but no synchronous standby is known to have it, so a failover may lose it")

func unconfirmed(cause error) error {
	if cause == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", errUnconfirmed, cause)
}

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
	// serverSQL identifies a run of a server, whatever the session's time zone is.
	serverSQL = `extract(epoch FROM pg_postmaster_start_time())::text`
	// durableSQL makes the commit of the current transaction wait for the disk, as the journal's commits do.
	durableSQL = `CASE WHEN current_setting('synchronous_commit') = 'off' THEN set_config('synchronous_commit', 'on', true) END`
	// replicatedSQL is true if commits with durableSQL wait for a standby.
	replicatedSQL = `(current_setting('synchronous_standby_names') <> '' AND current_setting('synchronous_commit') <> 'local')`
	// standbysSQL counts the standbys that a commit needs, those whose state is hidden from this user, and
	// the synchronous ones that have the WAL up to $1, or up to its present end.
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
	// maxStandbyPoll is the longest pause between two queries for their state.
	maxStandbyPoll = 100 * time.Millisecond
	// settingsMaxAge is how long Exec relies on the answer that there is no synchronous standby.
	settingsMaxAge = 50 * time.Millisecond
)

// server is what a server has said about itself. Behind a pooler, each transaction of a connection may reach
// another server, and after a failover that server knows nothing about the last commit.
type server struct {
	id         string // see serverSQL
	replicated bool   // commits may wait for a standby
	durable    bool   // commits wait for the disk without durableSQL
	asked      time.Time
}

// describe asks the server behind conn about itself, unless it has just said that it has no standby.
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

// confirm waits until the synchronous standbys, if there are any, have what conn has committed since the
// server described itself.
func (w *Writer) confirm(ctx context.Context, conn *sql.Conn, s server) (err error) {
	if !s.replicated { // that may have changed during a slow statement
		if s, err = w.describe(ctx, conn); err != nil || !s.replicated {
			return unconfirmed(err)
		}
	}
	return awaitStandbys(ctx, conn, s.id)
}

// awaitStandbys waits until the synchronous standbys have what conn has committed on the server with this id.
func awaitStandbys(ctx context.Context, conn *sql.Conn, serverID string) error {
	ctx, cancel := context.WithTimeout(ctx, maxStandbyWait)
	defer cancel()
	var lsn string
	for pause := time.Millisecond; ; pause = min(2*pause, maxStandbyPoll) {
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
			if _, err := conn.ExecContext(ctx, barrierSQL); err != nil {
				return unconfirmed(err)
			}
			return sameServer(ctx, conn, serverID)
		}
		select {
		case <-time.After(pause):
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

// errUnconfirmed says that a write is committed, but may not survive a failover.
var errUnconfirmed = errors.New("the write is committed, but no synchronous standby is known to have it, so a failover may lose it")

func unconfirmed(cause error) error {
	if cause == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", errUnconfirmed, cause)
}

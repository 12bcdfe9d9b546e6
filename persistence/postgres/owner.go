package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-go/troupe/persistence"
)

type commandTag = pgconn.CommandTag

// metadata holds the single row of the journal table, and the server's start time.
type metadata struct {
	id, owner string
	// shift is added to a PostgreSQL transaction id to form the position of the transaction's
	// events. beginEra changes it after a restart, failover or restore.
	shift int64
	// started is the server's start time. While it stays the same, transaction ids can't have gone
	// backwards. The zero value forces the first write to call beginEra.
	started time.Time
}

func scanMetadata(row pgx.Row) (s metadata, err error) {
	if err = row.Scan(&s.id, &s.owner, &s.shift, &s.started); errors.Is(err, pgx.ErrNoRows) {
		err = fmt.Errorf("%w: the journal's record about itself is missing; restore it from a backup", persistence.ErrCorrupt)
	}
	return s, err
}

// check returns an error unless cfg.Owner may write to the journal, and the journal hasn't been
// replaced. id is the journal's id at the time of Open.
func (s metadata) check(id string, cfg Config) error {
	if s.id != id {
		return fmt.Errorf("%w: another journal is in its place; stop all processes that use it and start them again", persistence.ErrUnavailable)
	}
	return persistence.CheckOwner(s.owner, cfg.Owner)
}

// awaitWritersSQL waits for the writes in progress, and makes later ones wait until the transaction
// ends; see migration 7. It must run before the transaction reads the metadata, and revokeAllSQL
// must run later. That migration is optional, so the statement also works without it.
const awaitWritersSQL = `DO $$ BEGIN
	IF has_function_privilege(to_regprocedure('@await_writers()'), 'EXECUTE') THEN PERFORM @await_writers();
	ELSE LOCK TABLE @head IN EXCLUSIVE MODE; END IF;
END $$`

// checkOwner returns the journal's metadata. If cfg.Owner is set, checkOwner records it as the
// owner of a journal that has none or belongs to cfg.TakeOverFrom, and fails if the journal belongs
// to someone else.
func checkOwner(ctx context.Context, conn *pgx.Conn, cfg Config) (s metadata, err error) {
	var changes bool // whether cfg.Owner has to be recorded
	read := func(tx pgx.Tx) (err error) {
		s, err = scanMetadata(tx.QueryRow(ctx, qualify(selfSQL, cfg.schema())))
		changes = err == nil && cfg.Owner != "" && cfg.Owner != s.owner
		if changes && s.owner != "" && s.owner != cfg.TakeOverFrom {
			return persistence.CheckOwner(s.owner, cfg.Owner)
		}
		return err
	}
	// Read without locks first, so that a process that is refused doesn't delay the owner's writes.
	if err := commitFunc(ctx, conn, cfg, read); err != nil || !changes {
		return s, err
	}
	err = commitFunc(ctx, conn, cfg, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, qualify(awaitWritersSQL, cfg.schema())); err != nil {
			return err
		}
		// Another process may hold the other of the two locks that awaitWritersSQL can take. Reading
		// waits for that process, and must come first, because it also needs the writers' rows.
		if err := read(tx); err != nil || !changes {
			return err
		}
		if _, err := tx.Exec(ctx, qualify(revokeAllSQL, cfg.schema())); err != nil {
			return err
		}
		s.owner = cfg.Owner
		_, err := tx.Exec(ctx, qualify("UPDATE @journal SET owner = $1", cfg.schema()), s.owner)
		return err
	})
	return s, err
}

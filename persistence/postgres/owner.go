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

// checkOwner returns the journal's metadata. If cfg.Owner is set, checkOwner records it as the
// owner of a journal that has none or belongs to cfg.TakeOverFrom, and fails if the journal belongs
// to someone else.
func checkOwner(ctx context.Context, conn *pgx.Conn, cfg Config) (s metadata, err error) {
	readOwner := func(tx pgx.Tx) (ready bool, err error) {
		s, err = scanMetadata(tx.QueryRow(ctx, qualify(selfSQL, cfg.schema())))
		return cfg.Owner == "" || cfg.Owner == s.owner, err
	}
	err = commitFunc(ctx, conn, cfg, func(tx pgx.Tx) error {
		if ready, err := readOwner(tx); ready || err != nil {
			return err
		}
		// Every writing transaction locks heads or its writer's row before it reads the metadata.
		// The next two statements therefore wait for the writes in progress, and later writes see
		// the new owner.
		if _, err := tx.Exec(ctx, qualify("LOCK TABLE @head IN EXCLUSIVE MODE", cfg.schema())); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, qualify(revokeAllSQL, cfg.schema())); err != nil {
			return err
		}
		if ready, err := readOwner(tx); ready || err != nil {
			return err
		}
		if cfg.Owner != "" && cfg.Owner != s.owner {
			if s.owner != "" && s.owner != cfg.TakeOverFrom {
				return persistence.CheckOwner(s.owner, cfg.Owner)
			}
			s.owner = cfg.Owner
		}
		_, err := tx.Exec(ctx, qualify("UPDATE @journal SET owner = $1", cfg.schema()), s.owner)
		return err
	})
	return s, err
}

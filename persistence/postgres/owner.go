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

// metadata is the journal's record about itself.
type metadata struct {
	id, owner string
	// shift is added to the server's transaction numbers. Each era has its own, see beginEra.
	shift int64
	// started is when the server started. Since then its transaction numbers have only
	// grown. Zero: the first write must begin an era.
	started time.Time
}

func scanMetadata(row pgx.Row) (s metadata, err error) {
	if err = row.Scan(&s.id, &s.owner, &s.shift, &s.started); errors.Is(err, pgx.ErrNoRows) {
		err = fmt.Errorf("%w: the journal's record about itself is missing; restore it from a backup", persistence.ErrCorrupt)
	}
	return s, err
}

// check returns an error unless the caller may write to the journal, which had this id when
// it was opened.
func (s metadata) check(id string, cfg Config) error {
	if s.id != id {
		return fmt.Errorf("%w: another journal is in its place; stop all processes that use it and start them again", persistence.ErrUnavailable)
	}
	return persistence.CheckOwner(s.owner, cfg.Owner)
}

// checkOwner makes cfg.Owner the owner, if that is allowed. It returns the journal's record about itself.
func checkOwner(ctx context.Context, conn *pgx.Conn, cfg Config) (s metadata, err error) {
	look := func(tx pgx.Tx) (ready bool, err error) {
		s, err = scanMetadata(tx.QueryRow(ctx, qualify(selfSQL, cfg.schema())))
		return cfg.Owner == "" || cfg.Owner == s.owner, err
	}
	err = commitFunc(ctx, conn, cfg, func(tx pgx.Tx) error {
		if ready, err := look(tx); ready || err != nil {
			return err
		}
		// Every transaction that writes locks heads or the row of its writer before it reads the
		// journal's record. So this waits for those that have begun, and later ones see the changes
		// made here.
		if _, err := tx.Exec(ctx, qualify("LOCK TABLE @head IN EXCLUSIVE MODE", cfg.schema())); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, qualify(revokeAllSQL, cfg.schema())); err != nil {
			return err
		}
		if ready, err := look(tx); ready || err != nil {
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

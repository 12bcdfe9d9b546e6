package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/persistence"
)

// metadata holds the journal's id and owner, from the single row of the journal table.
type metadata struct {
	id    string
	owner string
}

const selectMetadata = "SELECT id, owner FROM journal"

func scanMetadata(row *sql.Row) (s metadata, err error) {
	if err = row.Scan(&s.id, &s.owner); errors.Is(err, sql.ErrNoRows) {
		err = fmt.Errorf("%w: the file's record about itself is missing; restore it from a backup", persistence.ErrCorrupt)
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

// checkOwner reads the journal's metadata in conn's open transaction, and returns it as read. If
// cfg.Owner is set, checkOwner records it as the owner of a file that has none or belongs to
// cfg.TakeOverFrom, and fails if the file belongs to someone else.
func checkOwner(ctx context.Context, conn *sql.Conn, cfg Config) (metadata, error) {
	s, err := scanMetadata(conn.QueryRowContext(ctx, selectMetadata))
	switch {
	case err != nil:
		return metadata{}, err
	case cfg.Owner == "" || cfg.Owner == s.owner:
		return s, nil
	case s.owner != "" && s.owner != cfg.TakeOverFrom:
		return metadata{}, persistence.CheckOwner(s.owner, cfg.Owner)
	}
	_, err = conn.ExecContext(ctx, "UPDATE journal SET owner = ?", cfg.Owner)
	return s, err
}

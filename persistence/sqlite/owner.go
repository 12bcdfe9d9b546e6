package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/persistence"
)

// metadata is the file's record about itself.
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

// check returns an error unless the caller may write to the file, which had this id when it
// was opened.
func (s metadata) check(id string, cfg Config) error {
	if s.id != id {
		return fmt.Errorf("%w: another journal is in its place; stop all processes that use it and start them again", persistence.ErrUnavailable)
	}
	return persistence.CheckOwner(s.owner, cfg.Owner)
}

// checkOwner makes cfg.Owner the owner of the file, if that is allowed, in the open
// transaction. It returns the file's record about itself.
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

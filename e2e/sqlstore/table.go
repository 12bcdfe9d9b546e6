package sqlstore

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/json/v2"
	"errors"

	"github.com/troupe-go/troupe/sharding"
)

// Schema creates the table, in PostgreSQL or SQLite.
const Schema = `CREATE TABLE IF NOT EXISTS entity_states (
	type TEXT, id TEXT, state TEXT NOT NULL, version TEXT NOT NULL, PRIMARY KEY (type, id))`

// Table keeps the states of one entity type as JSON. A deleted state is JSON's null.
type Table[S any] struct {
	DB   *sql.DB
	Type string
}

// Load returns the state and its version.
func (t Table[S]) Load(ctx context.Context, id string) (state *S, version string, err error) {
	var data []byte
	row := t.DB.QueryRowContext(ctx, `SELECT state, version FROM entity_states WHERE type = $1 AND id = $2`, t.Type, id)
	if err = row.Scan(&data, &version); errors.Is(err, sql.ErrNoRows) {
		return nil, "", nil
	} else if err != nil {
		return nil, "", err
	}
	err = json.Unmarshal(data, &state)
	return state, version, err
}

// Save replaces the given version.
func (t Table[S]) Save(ctx context.Context, id string, state *S, version string) (string, error) {
	data, err := json.Marshal(state)
	if err != nil {
		return "", err
	}
	next := rand.Text() // unlike a counter, it doesn't repeat after the database is restored from a backup
	var result sql.Result
	if version == "" {
		result, err = t.DB.ExecContext(ctx, `INSERT INTO entity_states (type, id, state, version)
			VALUES ($1, $2, $3, $4) ON CONFLICT (type, id) DO NOTHING`, t.Type, id, string(data), next)
	} else {
		result, err = t.DB.ExecContext(ctx, `UPDATE entity_states SET state = $1, version = $2
			WHERE type = $3 AND id = $4 AND version = $5`, string(data), next, t.Type, id, version)
	}
	if err != nil {
		return "", err
	}
	rows, err := result.RowsAffected()
	if err == nil && rows == 0 {
		return "", sharding.ErrConflict
	}
	return next, err
}

package sqlite

import (
	"context"
	"math/rand/v2"
	"time"
)

// issuedSQL is the last position that the file has issued. It counts deleted events too.
const issuedSQL = `SELECT coalesce(max(seq), 0) FROM sqlite_sequence WHERE name = 'event'`

// eraOrigin is 2020-01-01 in Unix microseconds. Positions count from there, and so stay exact in a float64.
const eraOrigin = 1_577_836_800_000_000

// eraState says whether a connection has begun its era of the file's history, see migration 3.
type eraState struct{ pending, begun bool }

// end is called when a transaction has ended.
func (e *eraState) end(committed bool) { *e = eraState{begun: e.begun || e.pending && committed} }

// beginEra begins an era if the connection is about to insert its first events.
func (tx *transaction) beginEra() error {
	if tx.era.begun || tx.era.pending || len(tx.events.values) == 0 {
		return nil
	}
	ctx := context.Background()
	var issued int64
	if err := tx.conn.QueryRowContext(ctx, issuedSQL).Scan(&issued); err != nil {
		return err
	}
	base := time.Now().UnixMicro() - eraOrigin
	if base <= issued { // the clock is behind: a random leap makes it unlikely to meet a lost era
		base = issued + 1<<32 + rand.Int64N(1<<32)
	}
	_, err := tx.conn.ExecContext(ctx, `INSERT INTO era (base, previous) VALUES (?1, ?2);
		DELETE FROM sqlite_sequence WHERE name = 'event'; INSERT INTO sqlite_sequence (name, seq) VALUES ('event', ?1)`, base, issued)
	tx.era.pending = err == nil
	return err
}

// deleteVersions is deleteEvents, and marks the deletion of id if it removes versions of a durable state.
func (tx *transaction) deleteVersions(key, seq int64, id string, superseded bool) error {
	err := tx.deleteEvents(key, seq)
	if err == nil && superseded {
		_, err = tx.conn.ExecContext(context.Background(), "UPDATE deletion SET superseded = 1 WHERE id = ? AND NOT superseded", id)
	}
	return err
}

// recordStep records a step of a large deletion, before the step removes the events up to seq. The trigger
// records only the last step.
func (tx *transaction) recordStep(key, seq int64, id string) error {
	_, err := tx.conn.ExecContext(context.Background(), `INSERT INTO deletion (id, seq, position, tagged)
		SELECT ?3, seq, position, 0 FROM event WHERE head = ?1 AND seq = ?2
		ON CONFLICT (id) DO UPDATE SET seq = excluded.seq, position = excluded.position WHERE excluded.position > position`, key, seq, id)
	return err
}

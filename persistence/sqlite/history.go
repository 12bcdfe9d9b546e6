package sqlite

import (
	"context"
	"math/rand/v2"
	"time"
)

// issuedSQL selects the highest position ever assigned to an event in this file, even if that event
// has been deleted.
const issuedSQL = `SELECT coalesce(max(seq), 0) FROM sqlite_sequence WHERE name = 'event'`

// eraOrigin is 2020-01-01 in Unix microseconds. Event positions are derived from the time since
// then, which keeps them small enough to be exact in a float64.
const eraOrigin = 1_577_836_800_000_000

// eraState tracks whether a connection has started its own range of event positions; see beginEra.
// pending means that the open transaction started it, and begun that it is committed.
type eraState struct{ pending, begun bool }

// end updates e after a commit or a rollback. If the transaction that started the connection's
// range of event positions was rolled back, a later transaction must start the range again.
func (e *eraState) end(committed bool) { *e = eraState{begun: e.begun || e.pending && committed} }

// beginEra starts an era, a new range of event positions, if the connection is about to insert its
// first events. The range is derived from the current time, so that a file restored from a backup
// doesn't reuse the positions of lost events; see migration 3.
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
	if base <= issued { // the clock is behind: jump randomly, to avoid the positions of lost events
		base = issued + 1<<32 + rand.Int64N(1<<32)
	}
	_, err := tx.conn.ExecContext(ctx, `INSERT INTO era (base, previous) VALUES (?1, ?2);
		DELETE FROM sqlite_sequence WHERE name = 'event'; INSERT INTO sqlite_sequence (name, seq) VALUES ('event', ?1)`, base, issued)
	tx.era.pending = err == nil
	return err
}

// deleteVersions deletes the events of id up to seq; key is the primary key of its head. If
// superseded is true, they are old versions of a durable state, and the deletion is flagged so that
// it isn't reported to readers as missed events.
func (tx *transaction) deleteVersions(key, seq int64, id string, superseded bool) error {
	err := tx.deleteEvents(key, seq)
	if err == nil && superseded {
		_, err = tx.conn.ExecContext(context.Background(), "UPDATE deletion SET superseded = 1 WHERE id = ? AND NOT superseded", id)
	}
	return err
}

// recordStep records in the deletion table that the events of id up to seq are being removed, so
// that readers can detect that they missed them. Call it before each step of a large deletion,
// because the trigger on the event table records only the last step.
func (tx *transaction) recordStep(key, seq int64, id string) error {
	_, err := tx.conn.ExecContext(context.Background(), `INSERT INTO deletion (id, seq, position, tagged)
		SELECT ?3, seq, position, 0 FROM event WHERE head = ?1 AND seq = ?2
		ON CONFLICT (id) DO UPDATE SET seq = excluded.seq, position = excluded.position WHERE excluded.position > position`, key, seq, id)
	return err
}

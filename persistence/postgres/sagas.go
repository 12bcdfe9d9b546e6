package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/troupe-go/troupe/internal/sagas/sagalist"
)

const (
	// sagaIndexSQL defines an index with one entry for each saga that exists. The server maintains
	// it whichever release writes or deletes the events. An index of heads won't do: if its
	// condition used deleted_to, every deletion by a durable state would update all indexes of its
	// head.
	sagaIndexSQL = `event_saga ON @event (id) WHERE seq = 1 AND id >= '` + sagalist.SagaPrefix + `' AND id < '` + sagalist.SagasEnd + `'`
	// undeletedIDsSQL lists the ids that still have their first event. Without the index of sagas,
	// it scans the primary key, and reads no rows of deleted ids. It needs a custom plan, because
	// only the values of $1 and $3 prove that the index covers the range.
	undeletedIDsSQL = `SELECT id FROM @event WHERE seq = 1 AND id >= $1 AND id > $2 AND id < $3 ORDER BY id LIMIT $4`

	lacksSagaIndexSQL = `to_regclass('@event_saga') IS NULL`
	// maxIndexedBytes is the size of the largest event table that the store indexes by itself.
	// Writes wait while the index is built, which takes a fraction of a second at this size.
	maxIndexedBytes = 16 << 20
)

// undeletedIDs is like [Store.IDs], but omits the ids whose first event was deleted. end is the
// exclusive upper bound of the ids with the prefix.
func (s *Store) undeletedIDs(ctx context.Context, prefix, after, end string, limit int) (ids []string, err error) {
	err = s.read(ctx, func(ctx context.Context) error {
		return sendPrepared(ctx, s.readers, func(b *pgx.Batch) {
			b.Queue(beginReadSQL)
			b.Queue(byIndexSQL, customPlan)
			b.Queue(s.sql(undeletedIDsSQL), prefix, after, end, max(limit, 0)).Query(func(rows pgx.Rows) (err error) {
				ids, err = pgx.CollectRows(rows, pgx.RowTo[string])
				return err
			})
			b.Queue("COMMIT")
		})
	})
	if err != nil {
		return nil, fmt.Errorf("ids: %w", err)
	}
	return ids, nil
}

// IndexSagas creates the optional index with which a list of sagas skips the deleted ones, unless
// it exists. A saga type with KeepFor calls it when it starts. It refuses with
// [Config.ManualMigration], and if the journal has more than 16 MiB of events, because writes wait
// while it builds the index. The error then contains a statement that builds the index without
// blocking writes. IndexSagas blocks for at most twice [Config.Timeout].
func (s *Store) IndexSagas(ctx context.Context) error {
	var lacks bool
	var size int64
	err := s.read(ctx, func(ctx context.Context) error {
		return s.readers.QueryRow(ctx, s.sql("SELECT "+lacksSagaIndexSQL+", pg_relation_size('@event')")).Scan(&lacks, &size)
	})
	switch {
	case err != nil, !lacks:
	case s.cfg.ManualMigration:
		err = errors.New("ManualMigration is set")
	case size > maxIndexedBytes:
		err = errors.New("the journal is too large to be indexed while writes wait")
	default:
		err = s.createSagaIndex(ctx)
	}
	if err != nil {
		return fmt.Errorf("index the sagas: %w; let the owner of the tables run: CREATE INDEX CONCURRENTLY IF NOT EXISTS %s", err, s.sql(sagaIndexSQL))
	}
	return nil
}

// createSagaIndex builds the index on a writer's connection, so that the node stays within its
// budget. Writes wait for each attempt anyway, and can use the connection between the attempts.
func (s *Store) createSagaIndex(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.timeout())
	defer cancel()
	const name = "the index of sagas"
	create := step{name, lacksSagaIndexSQL, "CREATE INDEX " + sagaIndexSQL + ";\n"}
	m := s.migrator
	m.yields = true
	return explain(m.retry(ctx, name, func(time.Duration) error {
		return withConnection(ctx, s.writing, s.cfg, func(conn *pgxpool.Conn) error {
			// Writes queue behind each attempt, which an optional index doesn't justify for long.
			return m.attempt(ctx, conn.Conn(), minLockWait, create)
		})
	}))
}

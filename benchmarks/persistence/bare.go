package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/troupe-go/troupe/benchmarks/internal/accounts"
	"github.com/troupe-go/troupe/benchmarks/internal/database"
)

// driver is the baseline: a database driver that writes to the journal's tables, and
// does nothing else. It checks no sequence numbers, epochs or checksums.
type driver interface {
	// insert writes count events in one transaction. Each has a different persistence id and the
	// sequence number seq.
	insert(ctx context.Context, seq, count int) error
	close(ctx context.Context) error
}

// openBare opens the baseline's database connections, as many as the journal uses for writing. It
// first opens and closes the journal in order to create the tables.
func openBare(ctx context.Context, db database.Database) (all []driver, err error) {
	journal, err := db.Open(ctx)
	if err != nil {
		return nil, err
	}
	if err := journal.Close(); err != nil {
		return nil, err
	}
	if db.On == database.SQLite {
		pool, err := database.OpenFile(db.File("journal.db"))
		return []driver{&sqliteDriver{pool: pool}}, err
	}
	for i := range 4 {
		conn, err := pgx.Connect(ctx, db.URL())
		if err != nil {
			return nil, err
		}
		all = append(all, &pgxDriver{conn: conn, number: i})
	}
	return all, nil
}

type sqliteDriver struct {
	pool *sql.DB
	stmt *sql.Stmt
}

func (d *sqliteDriver) insert(ctx context.Context, seq, count int) (err error) {
	if d.stmt == nil {
		d.stmt, err = d.pool.PrepareContext(ctx,
			"INSERT INTO event (head, seq, epoch, name, payload, at, tags, crc) VALUES (?, ?, ?, ?, ?, ?, NULL, ?)")
		if err != nil {
			return err
		}
	}
	tx, err := d.pool.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	stmt := tx.StmtContext(ctx, d.stmt)
	for head := range count {
		if _, err := stmt.ExecContext(ctx, head, seq, make([]byte, 24), accounts.EventName, accounts.Payload, seq, 1); err != nil {
			return errors.Join(err, tx.Rollback())
		}
	}
	return tx.Commit()
}

func (d *sqliteDriver) close(context.Context) error { return d.pool.Close() }

type pgxDriver struct {
	conn   *pgx.Conn
	number int
}

// insert writes count events in one statement. Like the SQLite baseline, it sends every column's
// value separately for each event, because the values would all differ in a real batch.
func (d *pgxDriver) insert(ctx context.Context, seq, count int) error {
	ids, names, kinds := make([]string, count), make([]string, count), make([]string, count)
	seqs, times, sums, slices := make([]int64, count), make([]int64, count), make([]int64, count), make([]int16, count)
	epochs, payloads := make(pgtype.FlatArray[[]byte], count), make(pgtype.FlatArray[[]byte], count)
	for i := range count {
		ids[i], names[i], kinds[i] = fmt.Sprintf("%s/%d-%d", accounts.Kind, d.number, i), accounts.EventName, accounts.Kind
		seqs[i], times[i], sums[i], slices[i] = int64(seq), int64(seq), 1, int16(i)
		epochs[i], payloads[i] = make([]byte, 24), accounts.Payload
	}
	_, err := d.conn.Exec(ctx, `INSERT INTO troupe.event (id, seq, epoch, name, payload, at, tags, crc, kind, slice, tx, nr)
		SELECT id, seq, epoch, name, payload, at, NULL, crc, kind, slice, pg_current_xact_id()::text::bigint, nr
		FROM unnest($1::text[], $2::bigint[], $3::bytea[], $4::text[], $5::bytea[], $6::bigint[], $7::bigint[], $8::text[], $9::smallint[])
		WITH ORDINALITY AS new(id, seq, epoch, name, payload, at, crc, kind, slice, nr)`,
		ids, seqs, epochs, names, payloads, times, sums, kinds, slices)
	return err
}

func (d *pgxDriver) close(ctx context.Context) error { return d.conn.Close(ctx) }

package cassandra

import (
	"context"
	"fmt"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

// CQL statements for the register (the table of active writers) and the seals (writers that readers
// have given up on). The columns top and seal are written with their value as the Cassandra
// timestamp, so the highest value wins. A writer's row uses its heartbeat time as the timestamp,
// and a deletion wins against a write with the same timestamp.
const (
	raiseTopCQL     = `UPDATE @register USING TIMESTAMP ? SET top = ? WHERE key = 0`
	publishCQL      = `UPDATE @register USING TIMESTAMP ? SET beat = ?, promise = ? WHERE key = 0 AND log = ?`
	withdrawCQL     = `DELETE FROM @register USING TIMESTAMP ? WHERE key = 0 AND log = ?`
	readTopCQL      = `SELECT DISTINCT top FROM @register WHERE key = 0`
	readRegisterCQL = `SELECT top, log, beat, promise FROM @register WHERE key = 0`
	writeSealCQL    = `UPDATE @seals USING TIMESTAMP ? SET seal = ? WHERE log = ?`
	readSealCQL     = `SELECT seal FROM @seals WHERE log = ?`
)

// execute performs a database operation that a [tickets.Writer] has requested, and returns the
// result as the writer's next input.
func (s *Store) execute(ctx context.Context, op tickets.Operation) tickets.Input {
	switch op := op.(type) {
	case tickets.ReadTop:
		top, err := s.readTop(ctx)
		return tickets.TopRead{Top: top, Err: err}
	case tickets.WritePage:
		return tickets.PageWritten{Err: s.pages.write(ctx, op.Page)}
	}
	return s.register.execute(ctx, op)
}

// readTop returns the high-water mark of the timestamps that the journal's writers have published
// in the table of active writers. A writer that registers must use only later timestamps. readTop
// first verifies that this process may still write, and fails otherwise.
func (s *Store) readTop(ctx context.Context) (tickets.Time, error) {
	if err := s.journal.verify(ctx); err != nil {
		return 0, err
	}
	var top int64
	_, err := s.db.Get(ctx, cql.New(readTopCQL), &top)
	return tickets.Time(top), err
}

// register accesses the table in which active writers publish their heartbeats. It drives this
// process's [tickets.Watch], which computes from them how far readers may read.
type register struct {
	db     *cql.Session
	clock  func() tickets.Time
	sealed atomic.Uint64 // number of times this process gave up on a silent writer

	// begun counts the queries started so far to find out how far readers may read the journal.
	begun      atomic.Uint64
	refreshing *semaphore.Weighted // cancellable lock, held while computing how far readers may read
	watch      tickets.Watch
	latest     tickets.Horizon
	// number is the serial number of the query that produced latest, the cached limit up to which
	// readers may read the journal.
	number uint64
}

func newRegister(db *cql.Session, clock func() tickets.Time) *register {
	return &register{db: db, clock: clock, refreshing: semaphore.NewWeighted(1)}
}

// refresh returns how far readers may read, based on a database read that started after the call
// did. Concurrent calls share one read.
func (r *register) refresh(ctx context.Context, request tickets.GetHorizon) (tickets.Horizon, error) {
	before := r.begun.Load()
	if err := r.refreshing.Acquire(ctx, 1); err != nil {
		return tickets.Horizon{}, err
	}
	defer r.refreshing.Release(1)
	// Reuse only a result whose read began after this call. An earlier read might not include the
	// caller's own finished appends.
	if r.number > before && request.Raise <= r.latest.Top {
		return r.latest, nil
	}
	number := r.begun.Add(1)
	effect := r.watch.Step(r.clock(), request)
	for op, ok := effect.(tickets.Operation); ok; op, ok = effect.(tickets.Operation) {
		result := r.execute(ctx, op)
		effect = r.watch.Step(r.clock(), result)
	}
	seen := effect.(tickets.Seen)
	if seen.Err == nil {
		r.latest, r.number = seen.Horizon, number
	}
	return seen.Horizon, seen.Err
}

func (r *register) execute(ctx context.Context, op tickets.Operation) tickets.Input {
	switch op := op.(type) {
	case tickets.Publish:
		beat := int64(op.Row.Beat)
		row := cql.New(publishCQL, beat, beat, int64(op.Row.Promise), int32(op.Row.Log))
		return tickets.Published{Row: op.Row, Err: r.db.Write(ctx, row, raiseTop(op.Row.Promise))}
	case tickets.Withdraw:
		row := cql.New(withdrawCQL, int64(op.Row.Beat), int32(op.Row.Log))
		return tickets.Written{Err: r.db.Write(ctx, row, raiseTop(op.Row.Promise))}
	case tickets.RaiseTop:
		return tickets.Written{Err: r.db.Write(ctx, raiseTop(op.To))}
	case tickets.WriteSeal:
		err := r.seal(ctx, op.Row)
		if err == nil {
			r.sealed.Add(1)
		}
		return tickets.Written{Err: err}
	case tickets.ReadSeal:
		var seal int64
		_, err := r.db.Get(ctx, cql.New(readSealCQL, int32(op.Log)), &seal)
		return tickets.SealRead{Seal: tickets.Time(seal), Err: err}
	}
	return r.read(ctx)
}

func raiseTop(to tickets.Time) cql.Statement { return cql.New(raiseTopCQL, int64(to), int64(to)) }

func (r *register) seal(ctx context.Context, row tickets.Row) error {
	return r.db.Write(ctx, cql.New(writeSealCQL, int64(row.Beat), int64(row.Beat), int32(row.Log)))
}

func (r *register) read(ctx context.Context) (result tickets.RegisterRead) {
	result.Err = r.db.Read(ctx, cql.New(readRegisterCQL), func(rows cql.Rows) {
		var top, beat, promise int64
		var log int32
		for rows.Scan(&top, &log, &beat, &promise) {
			result.Top = tickets.Time(top)
			if log != 0 { // a partition without rows yields its static column
				result.Rows = append(result.Rows, tickets.Row{Log: tickets.Log(log), Beat: tickets.Time(beat), Promise: tickets.Time(promise)})
			}
		}
	})
	return result
}

// sealAll forces every active writer to register again before its next append. Registering checks
// the journal's owner, so this stops the writers of a former owner.
func (r *register) sealAll(ctx context.Context) error {
	read := r.read(ctx)
	if read.Err != nil {
		return read.Err
	}
	return forEach(ctx, len(read.Rows), func(ctx context.Context, i int) error { return r.seal(ctx, read.Rows[i]) })
}

// awaitNoWriters waits until no writer is registered, deregistering those whose heartbeats have
// stopped. It fails if it sees a new heartbeat from any writer.
func (r *register) awaitNoWriters(ctx context.Context) error {
	first := map[tickets.Log]tickets.Time{}
	for {
		h, err := r.refresh(ctx, tickets.GetHorizon{})
		if err != nil || len(h.Rows) == 0 {
			return err
		}
		for _, row := range h.Rows {
			if beat, seen := first[row.Log]; seen && beat != row.Beat {
				return fmt.Errorf("%w: another process is appending to the journal; stop all nodes before a repair", persistence.ErrUnavailable)
			}
			first[row.Log] = row.Beat
		}
		if !pause(ctx, beatEvery) {
			return ctx.Err()
		}
	}
}

package cassandra

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

const (
	readJournalCQL   = `SELECT id, version, owner, stamp, logs FROM @journal WHERE key = 0`
	createJournalCQL = `INSERT INTO @journal (key, id, version, owner, stamp, logs) VALUES (0, ?, ?, '', ?, 0) IF NOT EXISTS`
	enlistCQL        = `UPDATE @journal SET owner = ?, logs = ? WHERE key = 0 IF owner = ? AND logs = ?`
	raiseStampCQL    = `UPDATE @journal SET stamp = ? WHERE key = 0 IF stamp < ?`
)

// enlistmentTimeouts is how long a process tries to get a log while other processes start, in units of Config.Timeout.
const enlistmentTimeouts = 6

// journalRow is this process's view of the row that identifies the journal.
type journalRow struct {
	db       *cql.Session
	id       string
	caller   string      // the owner for which this process writes
	log      tickets.Log // 0 for a process that may only read
	tookOver bool        // the journal may have had another owner until now

	refusal  atomic.Pointer[error] // why this process may not write
	stamp    atomic.Uint64         // that the row is known to have
	stamping *semaphore.Weighted
}

// journalValues is the content of the row. Its id is empty if there is no row.
type journalValues struct {
	id, owner string
	version   int
	stamp     uint64
	logs      int32 // the number of the last log
}

// openJournalRow creates the row if it is missing, checks the version and the owner, and gets this process a log. Processes that
// start together contend for the row, so each of them retries after a random pause. A log whose swap was in doubt stays unused.
func openJournalRow(ctx context.Context, db *cql.Session, cfg Config) (*journalRow, error) {
	j := &journalRow{db: db, caller: cfg.Owner, stamping: semaphore.NewWeighted(1)}
	deadline := time.Now().Add(enlistmentTimeouts * cfg.timeout())
	for failures := 0; ; failures++ {
		done, err := j.tryOpen(ctx, cfg)
		switch {
		case done || err != nil && !errors.Is(err, persistence.ErrInDoubt):
			return j, err
		case time.Now().After(deadline):
			return nil, cmp.Or(cql.Harmless(ctx, err), errContended("the journal's row"))
		case !pause(ctx, cql.RetryDelay(failures)):
			return nil, ctx.Err()
		}
	}
}

func (j *journalRow) tryOpen(ctx context.Context, cfg Config) (done bool, err error) {
	row, err := j.read(ctx)
	switch {
	case err != nil:
		return false, err
	case row.id == "":
		_, err = j.db.Swap(ctx, cql.New(createJournalCQL, rand.Text(), schemaVersion, encodeStamp(0)))
		return false, err
	}
	return j.enlist(ctx, row, cfg)
}

// enlist reports false if another process has changed the row.
func (j *journalRow) enlist(ctx context.Context, row journalValues, cfg Config) (bool, error) {
	if row.version != schemaVersion {
		return false, fmt.Errorf("%w: the journal has version %d of the schema, and this program knows version %d; run the release that has written the journal, or a later release",
			persistence.ErrInvalid, row.version, schemaVersion)
	}
	if cfg.Repair && j.caller == "" {
		j.caller = row.owner
	}
	j.id = row.id
	j.stamp.Store(row.stamp)
	switch refusal := persistence.CheckOwner(row.owner, j.caller); {
	case refusal == nil:
	case j.caller == "":
		j.refusal.Store(&refusal)
		return true, nil
	case row.owner == "" || row.owner == cfg.TakeOverFrom:
		j.tookOver = true
	default:
		return false, refusal
	}
	if row.logs == math.MaxInt32 {
		return false, fmt.Errorf("%w: the journal has been opened too often; copy it with package repair", persistence.ErrInvalid)
	}
	j.log = tickets.Log(row.logs + 1)
	outcome, err := j.db.Swap(ctx, cql.New(enlistCQL, j.caller, row.logs+1, row.owner, row.logs))
	return outcome == cql.Applied, err
}

func (j *journalRow) read(ctx context.Context) (row journalValues, err error) {
	var stamp []byte
	_, err = j.db.Get(ctx, cql.New(readJournalCQL), &row.id, &row.version, &row.owner, &stamp, &row.logs)
	if len(stamp) == 8 {
		row.stamp = binary.BigEndian.Uint64(stamp)
	}
	return row, err
}

// encodeStamp returns bytes that Cassandra orders as it would order unsigned numbers.
func encodeStamp(stamp uint64) []byte { return binary.BigEndian.AppendUint64(nil, stamp) }

// checkOwner returns the last known reason why this process may not write.
func (j *journalRow) checkOwner() error {
	if refusal := j.refusal.Load(); refusal != nil {
		return *refusal
	}
	return nil
}

// verify reads the row, and returns an error unless this process may still write.
func (j *journalRow) verify(ctx context.Context) error {
	row, err := j.read(ctx)
	if err != nil {
		return err
	}
	refusal := persistence.CheckOwner(row.owner, j.caller)
	switch {
	case row.id != j.id || tickets.Log(row.logs) < j.log:
		refusal = fmt.Errorf("%w: the journal was emptied, replaced or restored while this process had it open; restart the process", persistence.ErrUnavailable)
	case row.version != schemaVersion:
		refusal = fmt.Errorf("%w: the journal now has version %d of the schema; update this program", persistence.ErrUnavailable, row.version)
	}
	if refusal != nil {
		j.refusal.CompareAndSwap(nil, &refusal)
	}
	return j.checkOwner()
}

// raiseStamp records a cluster's stamp before any head has it.
func (j *journalRow) raiseStamp(ctx context.Context, stamp uint64) error {
	if stamp <= j.stamp.Load() {
		return nil
	}
	if err := j.stamping.Acquire(ctx, 1); err != nil {
		return err
	}
	defer j.stamping.Release(1)
	if stamp <= j.stamp.Load() {
		return nil
	}
	row, err := j.read(ctx) // all nodes of a new cluster have the same stamp, and only the first needs to write it
	if err == nil && row.stamp < stamp {
		encoded := encodeStamp(stamp)
		_, err = j.db.Swap(ctx, cql.New(raiseStampCQL, encoded, encoded))
	}
	if err != nil {
		return cql.Harmless(ctx, err)
	}
	j.stamp.Store(stamp)
	return nil
}

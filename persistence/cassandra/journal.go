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

// enlistmentTimeouts is how long Open keeps trying to allocate a writer number while competing with
// other starting processes, as a multiple of Config.Timeout.
const enlistmentTimeouts = 6

// journalRow caches the journal's metadata row, which holds its id, schema version and owner, and
// tracks whether this process may write.
type journalRow struct {
	db       *cql.Session
	id       string
	caller   string      // owner name under which this process writes
	log      tickets.Log // this process's unique writer number; 0 if read-only
	tookOver bool        // set if this process may have changed the journal's owner

	refusal  atomic.Pointer[error] // reason why this process may not write; nil if it may
	stamp    atomic.Uint64         // highest cluster stamp known to be stored in the journal
	stamping *semaphore.Weighted
}

// journalValues holds the columns of the journal's metadata row. Its id is empty if the row doesn't
// exist.
type journalValues struct {
	id, owner string
	version   int
	stamp     uint64
	logs      int32 // last writer number allocated to a process
}

// openJournalRow creates the journal's metadata row if it is missing, checks the schema version and
// the owner, and allocates a unique writer number for this process. Processes that start together
// compete for the row, so each retries after a random delay. A number whose allocation is in doubt
// is never used.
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

// enlist checks the schema version and owner in row, and allocates the next writer number unless
// this process is read-only. It returns false without an error if the row has changed concurrently,
// and the caller must retry.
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

// encodeStamp encodes stamp so that Cassandra's bytewise comparison matches unsigned numeric order.
func encodeStamp(stamp uint64) []byte { return binary.BigEndian.AppendUint64(nil, stamp) }

// checkOwner returns an error if this process is known to have no right to write, for example
// because the journal has another owner. It does no I/O.
func (j *journalRow) checkOwner() error {
	if refusal := j.refusal.Load(); refusal != nil {
		return *refusal
	}
	return nil
}

// verify rereads the journal's metadata, and returns an error unless this process may still write.
// Once it has found another owner, another schema version or a restored journal, all further writes
// are refused.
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

// raiseStamp raises the journal's highest cluster stamp to stamp. It must be called before an epoch
// with that stamp is written, so that [Store.Stamp] covers every stored epoch.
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

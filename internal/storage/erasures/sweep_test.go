package erasures

import (
	"context"
	"errors"
	"iter"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/storage/retention"
	"github.com/troupe-go/troupe/internal/testing/actortest"
	"github.com/troupe-go/troupe/persistence"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// backlog starts a ledger with count incomplete erasures. Each entity takes a second to recover, and
// recovered counts those that have then learnt of their erasure.
func backlog(t *testing.T, count int) (l *Ledger, recovered *atomic.Int64) {
	sys, store, recovered := actortest.NewSystem(t), persistence.NewMemory(), new(atomic.Int64)
	l, err := Open(sys, Kind{Name: "cart", Journal: store, Removed: func() []gossip.Tombstone { return nil }})
	require.NoError(t, err)
	for n := range count {
		id, events := "cart/"+strconv.Itoa(n), []persistence.Event{{Seq: 1, Name: "test.Added"}, {Seq: 2, Name: persistence.DeletedName}}
		require.NoError(t, store.Append(t.Context(), id, actor.Epoch{}, events))
		require.NoError(t, l.Record(t.Context(), id, 1))
	}
	l.Start(func(id string) actor.PID {
		pid, _ := sys.Spawn("", func() actor.Actor { return entity{l, "cart/" + id, recovered} }) // a failure shows in the count
		return pid
	})
	return l, recovered
}

type entity struct {
	ledger    *Ledger
	id        string
	recovered *atomic.Int64
}

func (e entity) PreStart(ctx *actor.Context) error {
	actor.Await(ctx, func(context.Context) (any, error) { time.Sleep(time.Second); return nil, nil }, func(any, error) {
		if e.ledger.PendingErasure(e.id) == 1 {
			e.recovered.Add(1)
		}
	})
	return nil
}

func (entity) Receive(*actor.Context) {}

func TestTheNextPageBeginsWhenTheEntitiesOfAPageHaveRecovered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, recovered := backlog(t, maxRecords+1)
		time.Sleep(pagePause + 3*time.Second)
		require.EqualValues(t, maxRecords+1, recovered.Load())
	})
}

func TestASweepPausesBetweenPagesWhileAReaderIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, recovered := backlog(t, maxRecords+1)
		l.timer.Stop()
		l.gate.Add(retention.Reader{
			Reads: func(string) bool { return true },
			Await: func(context.Context, string, uint64) error { return errors.New("the reader is down") },
		})
		_, err := l.gate.Allow(t.Context(), retention.Deletion{ID: "cart/other", To: 1}, time.Second)
		require.NoError(t, err)
		l.schedule(time.Minute)
		time.Sleep(time.Minute + 3*time.Second)
		require.EqualValues(t, maxRecords, recovered.Load())
		time.Sleep(pagePause)
		require.EqualValues(t, maxRecords+1, recovered.Load())
	})
}

// countedJournal counts replays.
type countedJournal struct {
	persistence.Journal
	replays atomic.Int64
}

func (j *countedJournal) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	j.replays.Add(1)
	return j.Journal.Replay(ctx, id, from, to)
}

func TestAnEmptyLedgerIsReadAgainOnlyAfterARemovalOrWithAReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var removals atomic.Int64
		journal := &countedJournal{Journal: persistence.NewMemory()}
		l, err := Open(actortest.NewSystem(t), Kind{Name: "cart", Journal: journal, Removed: func() []gossip.Tombstone {
			return make([]gossip.Tombstone, removals.Load())
		}})
		require.NoError(t, err)
		l.Start(nil)
		time.Sleep(time.Hour)
		require.EqualValues(t, 1, journal.replays.Load())
		removals.Add(1)
		time.Sleep(time.Hour)
		require.EqualValues(t, 2, journal.replays.Load())
		l.gate.Add(retention.Reader{Await: func(context.Context, string, uint64) error { return nil }})
		time.Sleep(3 * sweepPause)
		require.EqualValues(t, 5, journal.replays.Load())
	})
}

// Commit 7a3f5a9c wrote this record.
func TestAStoredRecordStillDecodes(t *testing.T) {
	r, err := decodeRecord([]byte("\bcart/ada\xac\x02"))
	require.NoError(t, err)
	require.Equal(t, record{"cart/ada", 300}, r)
}

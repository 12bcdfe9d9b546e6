package postgres

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
)

var epoch = actor.Epoch{Cluster: 1}

// appendingOne returns the request of an append of one event.
func appendingOne(t *testing.T, id string, seq uint64) *request {
	w, _, err := appending(id, epoch, []persistence.Event{{Seq: seq, Name: "e"}})
	require.NoError(t, err)
	return &request{Write: w}
}

// called calls the SQL function that appends, as the writer of the requests' ids would.
func called(t *testing.T, on *pgx.Conn, s *Store, as pgtype.UUID, requests ...*request) (stored bool) {
	t.Helper()
	stored, _, err := (&writer{cfg: s.cfg, rowID: as}).call(context.Background(), on, requests, nil)
	require.NoError(t, err)
	return stored
}

// openOn opens a store whose writes outlast the stalls of a busy machine.
func openOn(t *testing.T, url string) *Store { return MustOpen(t, url, Config{Timeout: time.Minute}) }

func connect(t *testing.T, url string) *pgx.Conn {
	conn, err := pgx.Connect(context.Background(), url)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

// awaitLock waits until the given number of statements have waited for a lock in the test's database.
func awaitLock(t *testing.T, conn *pgx.Conn, statements int) {
	t.Helper()
	var seen []time.Time
	require.Eventually(t, func() bool {
		var began time.Time
		err := conn.QueryRow(context.Background(), `SELECT query_start FROM pg_stat_activity
			WHERE datname = current_database() AND wait_event_type = 'Lock'`).Scan(&began)
		if err == nil && !slices.Contains(seen, began) {
			seen = append(seen, began)
		}
		return len(seen) >= statements
	}, time.Minute, time.Millisecond)
}

// A process that claims an id waits for the append in progress, and sees its events. Later appends of
// the former writer have no effect, for this id or any other.
func TestANewWriterWaitsForTheFormerOne(t *testing.T) {
	t.Parallel()
	ctx, url := context.Background(), pgtest.Database(t)
	s, next, conn, looking := openOn(t, url), openOn(t, url), connect(t, url), connect(t, url)
	first := []persistence.Event{{Seq: 1, Name: "e"}}
	require.NoError(t, s.Append(ctx, "x", epoch, first))
	writer := s.scheduler.shared.rowID
	tx, err := conn.Begin(ctx)
	require.NoError(t, err)
	require.True(t, called(t, conn, s, writer, appendingOne(t, "x", 2), appendingOne(t, "y", 1)))

	claimed := make(chan uint64, 1)
	go func() {
		highest, err := next.Claim(ctx, "x", epoch.Next())
		assert.NoError(t, err)
		claimed <- highest
	}()
	awaitLock(t, looking, 2) // the claim is retried after its first attempt has waited too long
	require.Empty(t, claimed)
	require.NoError(t, tx.Commit(ctx))
	require.EqualValues(t, 2, <-claimed)
	require.False(t, called(t, conn, s, writer, appendingOne(t, "x", 3)))
	require.False(t, called(t, conn, s, writer, appendingOne(t, "y", 2)))
}

// idleWriter returns a writer without a goroutine.
func idleWriter(s *Store) *writer {
	return &writer{cfg: s.cfg, metadata: s.metadata, pool: s.writing, readers: s.readers}
}

// A process that freezes while it takes over an entity doesn't delay the former writer's other entities.
func TestAFrozenSuccessorDelaysNoOtherEntity(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	s, next := openOn(t, url), openOn(t, url)
	ctx, cancel := context.WithTimeout(context.Background(), s.cfg.timeout()/2)
	defer cancel()
	write := func(id string, seq uint64) error {
		return s.Append(ctx, id, epoch, []persistence.Event{{Seq: seq, Name: "e"}})
	}
	var ids []string // ids that share one writer
	for i := 0; len(ids) < 3; i++ {
		if id := fmt.Sprint("id", i); s.writerOf(appendingOne(t, id, 1).Write) == s.writers[0] {
			ids = append(ids, id)
			require.NoError(t, write(id, 1))
		}
	}
	tx, release, err := idleWriter(next).begin(ctx, []*request{appendingOne(t, ids[0], 2)})
	require.NoError(t, err)
	defer release()
	for seq := uint64(2); seq < 10; seq++ {
		require.NoError(t, write(ids[1], seq))
	}
	third, release, err := idleWriter(next).begin(ctx, []*request{appendingOne(t, ids[2], 2)})
	require.NoError(t, err)
	defer release()
	third.rollback()
	tx.rollback()
	require.NoError(t, write(ids[0], 2))
}

// A writer that has lost one entity must check again whether it still owns the others.
func TestAWriterIsFencedForEachEntityThatItLoses(t *testing.T) {
	t.Parallel()
	ctx, url := context.Background(), pgtest.Database(t)
	former := MustOpen(t, url, Config{Writers: 1})
	next := openOn(t, url)
	write := func(id string, seq uint64) error {
		return former.Append(ctx, id, epoch, []persistence.Event{{Seq: seq, Name: "e"}})
	}
	ids := []string{"a", "b", "c"}
	for _, id := range ids {
		require.NoError(t, write(id, 1))
	}
	for _, id := range ids {
		_, err := next.Claim(ctx, id, epoch.Next())
		require.NoError(t, err)
		require.ErrorIs(t, write(id, 2), persistence.ErrFenced)
	}
}

// A writer whose connection breaks during an append releases that connection before it checks what was
// stored, because no other may be available.
func TestAWriterReleasesABrokenConnectionBeforeItChecksItsAppend(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	s := MustOpen(t, url, Config{Writers: 1, Timeout: time.Minute})
	ctx, cancel := context.WithTimeout(context.Background(), s.cfg.timeout()/2)
	defer cancel()
	require.NoError(t, s.Append(ctx, "x", epoch, []persistence.Event{{Seq: 1, Name: "e"}}))
	conn, looking := connect(t, url), connect(t, url)
	tx, err := conn.Begin(ctx)
	require.NoError(t, err)
	_, err = tx.Exec(ctx, "LOCK TABLE troupe.journal IN ACCESS EXCLUSIVE MODE")
	require.NoError(t, err)
	done := make(chan error, 1)
	go func() { done <- s.Append(ctx, "x", epoch, []persistence.Event{{Seq: 2, Name: "e"}}) }()
	require.Eventually(t, func() bool {
		var killed bool
		return looking.QueryRow(ctx, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
			WHERE datname = current_database() AND wait_event_type = 'Lock'`).Scan(&killed) == nil && killed
	}, time.Minute, time.Millisecond)
	require.NoError(t, tx.Rollback(ctx))
	require.NoError(t, <-done)
}

// A process that has accessed an entity without appending to it doesn't become its writer.
func TestAccessWithoutAnAppendGivesNoClaim(t *testing.T) {
	t.Parallel()
	ctx, url := context.Background(), pgtest.Database(t)
	s, other := openOn(t, url), openOn(t, url)
	write := func(s *Store, seq uint64) error {
		return s.Append(ctx, "x", epoch, []persistence.Event{{Seq: seq, Name: "e"}})
	}
	require.NoError(t, write(s, 1))
	require.NoError(t, other.DeleteSnapshots(ctx, "x", 1, 1))
	require.NoError(t, write(other, 2))
	_, err := s.Claim(ctx, "x", epoch.Next())
	require.NoError(t, err)
	require.ErrorIs(t, write(other, 3), persistence.ErrFenced)
}

// A store that closes answers the writes that wait for a locked id.
func TestCloseAnswersWritesThatWaitForALockedID(t *testing.T) {
	t.Parallel()
	ctx, url := context.Background(), pgtest.Database(t)
	require.NoError(t, openOn(t, url).Append(ctx, "x", epoch, []persistence.Event{{Seq: 1, Name: "e"}}))
	tx, err := connect(t, url).Begin(ctx)
	require.NoError(t, err)
	_, err = tx.Exec(ctx, "SELECT FROM troupe.head FOR UPDATE")
	require.NoError(t, err)
	s := MustOpen(t, url, Config{Timeout: time.Second})
	done := make(chan error, 1)
	require.True(t, s.Submit(ctx, "x", epoch, []persistence.Event{{Seq: 2, Name: "e"}}, func(err error) { done <- err }))
	require.NoError(t, s.Close())
	require.Len(t, done, 1)
	require.ErrorIs(t, <-done, persistence.ErrUnavailable)
}

// One batch may delete events and append others. A deletion up to a number beyond the last event must
// not affect a later append.
func TestADeletionBeyondTheEndSparesALaterAppend(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	s := openOn(t, pgtest.Database(t))
	require.NoError(t, s.Append(ctx, "x", epoch, []persistence.Event{{Seq: 1, Name: "e"}}))
	tx, release, err := idleWriter(s).begin(ctx, []*request{appendingOne(t, "x", 2)})
	require.NoError(t, err)
	defer release()
	deletion := &write{id: "x", deleteTo: 100, decide: func(h persistence.Head) (persistence.Head, error) { return h.Delete("x", epoch, 100) }}
	later := appendingOne(t, "x", 2).Write
	require.NoError(t, tx.apply(deletion))
	require.NoError(t, tx.apply(later))
	require.NoError(t, tx.commit(ctx, []*write{deletion, later}))
	n := 0
	for e, err := range s.Replay(ctx, "x", 0, persistence.SeqMax) {
		require.NoError(t, err)
		require.EqualValues(t, 2, e.Seq)
		n++
	}
	require.Equal(t, 1, n)
}

// An append whose answer was lost may reach the server late. It has no effect once its writer has
// checked what was stored.
func TestAnAppendThatArrivesLateHasNoEffect(t *testing.T) {
	t.Parallel()
	ctx, url := context.Background(), pgtest.Database(t)
	s, conn := openOn(t, url), connect(t, url)
	w := idleWriter(s)
	begin := func() {
		tx, release, err := w.begin(ctx, []*request{appendingOne(t, "x", 1)})
		require.NoError(t, err)
		defer release()
		require.NoError(t, tx.apply(&write{id: "x", decide: func(h persistence.Head) (persistence.Head, error) { return h.Claim("x", epoch) }}))
		require.NoError(t, w.applyAndCommit(ctx, tx, nil))
	}
	begin()
	writer := w.rowID
	w.resetHeadCache()
	begin()
	require.NotEqual(t, writer, w.rowID)
	require.False(t, called(t, conn, s, writer, appendingOne(t, "x", 1)))
	require.True(t, called(t, conn, s, w.rowID, appendingOne(t, "x", 1)))
}

// The server may plan a transaction's statements while there are few events. Even with that plan, they
// must read only the last event of each id.
func TestATransactionReadsOnlyTheLastEvents(t *testing.T) {
	t.Parallel()
	ctx, url := context.Background(), pgtest.Database(t)
	s, conn := openOn(t, url), connect(t, url)
	for _, sql := range []string{
		"ANALYZE troupe.event",
		`INSERT INTO troupe.event SELECT 'a', i, '', 'e', '', NULL, NULL, 0, 'a', 0, 1, i FROM generate_series(1, 2000) i`,
		`INSERT INTO troupe.event SELECT 'b' || i, 1, '', 'e', '', NULL, NULL, 0, 'b', 0, 1, i FROM generate_series(1, 2000) i`,
	} {
		_, err := conn.Exec(ctx, sql)
		require.NoError(t, err)
	}
	tx, err := begin(ctx, conn, &pgx.Batch{}, s.cfg, pgtype.UUID{}, []string{"a", "b7"})
	require.NoError(t, err)
	defer tx.rollback()
	require.EqualValues(t, 2000, tx.heads["a"].Highest)
	var read int
	require.NoError(t, conn.QueryRow(ctx, `SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables
		WHERE schemaname = 'troupe' AND relname = 'event'`).Scan(&read))
	require.LessOrEqual(t, read, 2)
}

// Processes take persistence ids from each other while the former owners keep writing. A new owner's
// claim includes every acknowledged event, and no later write of a former owner is acknowledged.
func TestOwnersTakeOver(t *testing.T) {
	t.Parallel()
	const ids, times = 8, 40
	// The database's default isolation level may hide commits that happen after a transaction has begun.
	ctx, url := context.Background(), pgtest.Database(t)+"&default_transaction_isolation=repeatable%20read"
	stores := [...]*Store{openOn(t, url), openOn(t, url), openOn(t, url)}
	var group sync.WaitGroup
	for i := range ids {
		id := fmt.Sprint("id", i)
		group.Go(func() {
			var told, acknowledged [times]uint64 // for each owner: the last event that its claim reported, and the last that it stored
			var owners sync.WaitGroup
			for n, owner := 0, epoch; n < times; n, owner = n+1, owner.Next() {
				s := stores[(i+n)%len(stores)]
				highest, err := s.Claim(ctx, id, owner)
				if !assert.NoError(t, err) {
					break
				}
				told[n] = highest
				busy := make(chan struct{})
				owners.Go(func() {
					for seq := highest + 1; err == nil; seq++ {
						if seq == highest+5 {
							close(busy)
						}
						if err = s.Append(ctx, id, owner, []persistence.Event{{Seq: seq, Name: "e"}}); err == nil {
							acknowledged[n] = seq
						}
					}
					assert.ErrorIs(t, err, persistence.ErrFenced)
				})
				<-busy
			}
			_, err := stores[0].Claim(ctx, id, actor.Epoch{Cluster: 2})
			assert.NoError(t, err)
			owners.Wait()
			for n := 1; n < times; n++ {
				assert.LessOrEqual(t, acknowledged[n-1], told[n], "%s: owner %d wasn't told of an event", id, n)
			}
		})
	}
	group.Wait()
}

// Tables of schema version 1 are upgraded, and appends continue after the stored sequence number.
func TestTablesOfVersion1AreUpgradedAndKeepTheirSequenceNumbers(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	url := pgtest.Database(t)
	conn, err := pgx.Connect(ctx, url)
	require.NoError(t, err)
	defer conn.Close(ctx)
	all, err := scripts()
	require.NoError(t, err)
	_, err = conn.PgConn().Exec(ctx, prepareSQL("troupe")+qualify(all[0], "troupe")+`
		INSERT INTO troupe.migration (version) VALUES (1);
		INSERT INTO troupe.head VALUES ('x', 1, 0, '\x000000000000000100000000000000000000000000000000');`).ReadAll()
	require.NoError(t, err)
	s := openOn(t, url)
	for seq := uint64(2); seq < 5; seq++ {
		require.NoError(t, s.Append(ctx, "x", epoch, []persistence.Event{{Seq: seq, Name: "e"}}))
	}
}

func TestClaimsAreBoundedAndKeepWhatIsInUse(t *testing.T) {
	var c headCache
	c.put("busy", cachedHead{fence: epoch, highest: 1})
	c.put("idle", cachedHead{fence: epoch, highest: 1})
	for i := range uint64(3 * maxCachedHeads) {
		next := &write{id: "busy", epoch: epoch, events: []persistence.Event{{Seq: i + 2}}}
		c.beginBatch()
		require.True(t, c.covers(next))
		require.False(t, c.covers(next), "a batch has one append for each head")
		c.appended(next)
		c.put(fmt.Sprint(i), cachedHead{fence: epoch, highest: 1})
	}
	require.Less(t, len(c.recent.all)+len(c.older.all), 2*maxCachedHeads)
	require.False(t, c.covers(appendingOne(t, "idle", 2).Write))
}

package postgres

import (
	"context"
	"reflect"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/prefetch"
)

// recovery is what the calls of a recovery return.
type recovery struct {
	snapshot persistence.Snapshot
	events   []persistence.Event
	err      error
}

func recoverFrom(ctx context.Context, s *Store, id string, lastOnly bool) (r recovery) {
	highest, err := s.Claim(ctx, id, epoch)
	if err == nil {
		r.snapshot, err = s.LoadSnapshot(ctx, id, persistence.SeqMax)
	}
	from := r.snapshot.Seq + 1
	if lastOnly {
		from = highest
	}
	r.err = err
	if err != nil || from > highest {
		return r
	}
	for e, err := range s.Replay(ctx, id, from, highest) {
		r.events, r.err = append(r.events, e), err
	}
	return r
}

func TestAClaimReadsAShortHistoryForItsRecovery(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), pgtest.Database(t)
	s, conn := openOn(t, url), connect(t, url)
	for id, c := range map[string]struct {
		events, eventBytes, snapshotBytes int
		snapshot                          uint64
		lastOnly                          bool
		damage                            string // a table
		reads                             int64  // round trips after the claim
	}{
		"new":                  {},
		"short":                {events: maxPrefetchEvents},
		"long":                 {events: maxPrefetchEvents + 1, reads: 1},
		"short after snapshot": {events: 200, snapshot: 190},
		"only a snapshot":      {events: 3, snapshot: 3},
		"snapshot ahead":       {snapshot: 3},
		"durable state":        {events: 200, lastOnly: true},
		"large events":         {events: 2, eventBytes: maxPrefetchEventBytes + 1, reads: 1},
		"large snapshot":       {events: 3, snapshot: 2, snapshotBytes: maxPrefetchSnapshotBytes + 1, reads: 1},
		"damaged event":        {events: 3, damage: "event", reads: 1},
		"damaged snapshot":     {events: 3, snapshot: 2, damage: "snapshot", reads: 3},
	} {
		t.Run(id, func(t *testing.T) {
			var events []persistence.Event
			for i := range c.events {
				events = append(events, persistence.Event{Seq: uint64(i + 1), Name: "e", Payload: make([]byte, c.eventBytes), Tags: []string{"tag"}})
			}
			require.NoError(t, s.Append(ctx, id, epoch, events))
			if c.snapshot > 0 {
				require.NoError(t, s.SaveSnapshot(ctx, persistence.Snapshot{PersistenceID: id, Seq: c.snapshot, Epoch: epoch, Name: "s", Payload: make([]byte, c.snapshotBytes)}))
			}
			if c.damage != "" {
				_, err := conn.Exec(ctx, "UPDATE troupe."+c.damage+" SET crc = crc + 1 WHERE id = $1 AND seq = 2", id)
				require.NoError(t, err)
			}
			want := recoverFrom(ctx, s, id, c.lastOnly)
			require.Equal(t, c.damage == "event", want.err != nil, "%v", want.err)

			// The store's background work uses the same connections, and can only add to the count.
			require.Eventually(t, func() bool {
				before := s.readers.Stat().AcquireCount()
				got := recoverFrom(prefetch.With(ctx, &prefetch.Request{Snapshot: true, LastOnly: c.lastOnly}), s, id, c.lastOnly)
				return s.readers.Stat().AcquireCount()-before == c.reads && reflect.DeepEqual(want, got)
			}, s.cfg.timeout(), lockRetry)
		})
	}
}

func TestATransactionReadsForAllNewIDsButOnlyForSomeHistories(t *testing.T) {
	t.Parallel()
	tx := &transaction{heads: map[string]*head{}}
	var writes []*write
	for i := range 6 * maxPrefetchIDs {
		id := strconv.Itoa(i)
		tx.heads[id] = &head{Head: persistence.Head{Highest: uint64(i % 2)}}
		writes = append(writes, &write{id: id, prefetch: &prefetched{id: id, request: &prefetch.Request{Snapshot: true}}})
	}
	tx.queuePrefetch(&pgx.Batch{}, writes)
	var read [2]int // by the number of events
	for _, w := range writes {
		if w.prefetch.snapshot != nil {
			read[tx.heads[w.id].Highest]++
		}
	}
	require.Equal(t, [2]int{3 * maxPrefetchIDs, maxPrefetchIDs}, read)
}

func TestAWriteDuringARecoveryDiscardsWhatTheClaimHasRead(t *testing.T) {
	t.Parallel()
	s := openOn(t, pgtest.Database(t))
	ctx := prefetch.With(t.Context(), &prefetch.Request{Snapshot: true})
	_, err := s.Claim(ctx, "a", epoch)
	require.NoError(t, err)
	require.NoError(t, s.SaveSnapshot(ctx, persistence.Snapshot{PersistenceID: "a", Seq: 1, Epoch: epoch, Name: "s"}))
	snap, err := s.LoadSnapshot(ctx, "a", persistence.SeqMax)
	require.NoError(t, err)
	require.EqualValues(t, 1, snap.Seq)
}

func TestPlansMadeForEmptyTablesReadOnlyTheirOwnRows(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), pgtest.Database(t)
	s, conn := openOn(t, url), connect(t, url)
	exec := func(sql string) {
		_, err := conn.Exec(ctx, sql)
		require.NoError(t, err)
	}
	// rowsRead looks for a new head, updates another, deletes an event and reads for a recovery.
	rowsRead := func(id string) (read int) {
		require.NoError(t, s.Append(ctx, id, epoch, []persistence.Event{{Seq: 1, Name: "e"}, {Seq: 2, Name: "e"}}))
		tx, err := begin(ctx, conn, &pgx.Batch{}, s.cfg, pgtype.UUID{Valid: true}, []string{id, "without a head"})
		require.NoError(t, err)
		defer tx.rollback()
		w := &write{id: id, deleteTo: 1, prefetch: &prefetched{id: id, request: &prefetch.Request{Snapshot: true}},
			decide: func(h persistence.Head) (persistence.Head, error) { h.DeletedTo = 1; return h, nil }}
		require.NoError(t, tx.apply(w))
		b := &pgx.Batch{}
		tx.queueWrites(b, []*write{w})
		require.NoError(t, send(ctx, conn, b))
		require.Len(t, w.prefetch.tail.Events, 1)
		require.NoError(t, conn.QueryRow(ctx, `SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_xact_user_tables
			WHERE schemaname = 'troupe'`).Scan(&read))
		return read
	}
	exec("ALTER TABLE troupe.head SET (autovacuum_enabled = off); ALTER TABLE troupe.event SET (autovacuum_enabled = off); ANALYZE")
	rowsRead("first")
	exec(`INSERT INTO troupe.head (id, known_to, deleted_to, fence) SELECT 'b' || i, 1, 0, '' FROM generate_series(1, 2000) i;
		INSERT INTO troupe.event SELECT 'b' || i, 1, '', 'e', '', NULL, NULL, 0, 'b', 0, 1, i FROM generate_series(1, 2000) i;
		INSERT INTO troupe.snapshot (id, seq, epoch, name, payload, crc) SELECT 'b' || i, 1, '', 's', '', 0 FROM generate_series(1, 2000) i`)
	require.Less(t, rowsRead("second"), 100)
}

package postgres

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/prefetch"
	"github.com/troupe-go/troupe/persistence/internal/provisional"
)

// batchCounter is a tracer that counts batches of statements. Each is one round trip.
type batchCounter struct {
	statements
	batches atomic.Int64
}

func (c *batchCounter) TraceBatchStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceBatchStartData) context.Context {
	c.batches.Add(1)
	return ctx
}

func (*batchCounter) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}
func (*batchCounter) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData)     {}

// expectingNewIDs opens a store with one writer, which tries the fast path for its next claim.
func expectingNewIDs(t *testing.T, url string, cfg Config) *Store {
	t.Helper()
	cfg.Writers, cfg.Timeout = 1, time.Minute
	s := MustOpen(t, url, cfg)
	require.NoError(t, ExpectNewIDs(t.Context(), s))
	return s
}

func TestAClaimTakesOneRoundTripWhileIDsAreNew(t *testing.T) {
	t.Parallel()
	ctx, url, counter := t.Context(), pgtest.Database(t), &batchCounter{}
	require.NoError(t, openOn(t, url).Append(ctx, "old", epoch, firstEvent))
	_, err := connect(t, url).Exec(ctx, "DELETE FROM troupe.writer") // saves the round trip of a takeover
	require.NoError(t, err)
	c := parseConfig(t, url)
	c.ConnConfig.Tracer = counter
	s, err := OpenConfig(ctx, c, Config{Writers: 1, Timeout: time.Minute, CheckEvery: -1})
	require.NoError(t, err)
	defer s.Close()
	roundTrips := func(id string) int64 {
		before := counter.batches.Load()
		recovery := prefetch.With(ctx, &prefetch.Request{Snapshot: true})
		_, err := s.Claim(recovery, id, epoch)
		require.NoError(t, err)
		require.Equal(t, &persistence.Snapshot{}, s.prefetchedIn(recovery, id).snapshot, "the recovery needn't look for a snapshot")
		return counter.batches.Load() - before
	}
	require.NoError(t, ExpectNewIDs(ctx, s))
	require.EqualValues(t, 1, roundTrips("a"))
	require.EqualValues(t, 2, roundTrips("a"), "the writer remembers that this id exists")
	require.EqualValues(t, 1, roundTrips("b"))
	require.EqualValues(t, 3, roundTrips("old"), "a wrong guess costs a round trip")
	for i := range minNewBatches {
		require.EqualValues(t, 2, roundTrips(fmt.Sprint("c", i)), "the writer has stopped guessing")
	}
	require.EqualValues(t, 1, roundTrips("d"))
}

// At a stricter level, the claims of different nodes would abort each other.
func TestNewIDsAreStoredAtReadCommittedWhateverTheDefaultIs(t *testing.T) {
	t.Parallel()
	for name, route := range map[string]func(testing.TB, string) string{
		"direct":           func(_ testing.TB, url string) string { return url },
		"through a pooler": pgtest.Proxy,
	} {
		t.Run(name, func(t *testing.T) {
			ctx, url := t.Context(), pgtest.Database(t)
			admin := connect(t, url)
			_, err := admin.Exec(ctx, "ALTER DATABASE "+identifier(admin.Config().Database)+" SET default_transaction_isolation = serializable")
			require.NoError(t, err)
			s := expectingNewIDs(t, route(t, url), Config{})
			_, err = admin.Exec(ctx, `CREATE TABLE levels (level text);
				CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
					AS $$ BEGIN INSERT INTO public.levels VALUES (TG_OP || ' ' || current_setting('transaction_isolation')); RETURN NULL; END $$;
				CREATE TRIGGER note AFTER INSERT OR UPDATE ON troupe.head FOR EACH ROW EXECUTE FUNCTION note()`)
			require.NoError(t, err)

			_, err = s.Claim(ctx, "order", epoch)
			require.NoError(t, err)
			require.NoError(t, s.Append(ctx, "order", epoch, firstEvent))
			var levels []string
			require.NoError(t, admin.QueryRow(ctx, "SELECT array_agg(level ORDER BY level) FROM levels").Scan(&levels))
			require.Equal(t, []string{"INSERT read committed", "UPDATE read committed"}, levels)

			var next string
			require.NoError(t, s.writing.QueryRow(ctx, "SHOW transaction_isolation").Scan(&next))
			require.Equal(t, "serializable", next, "behind a pooler, the connection's next transaction may be the application's")
		})
	}
}

func TestAnIDIsNotNewIfAnythingOfItIsStored(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), pgtest.Database(t)
	earlier, s := openOn(t, url), expectingNewIDs(t, url, Config{})
	_, err := earlier.Claim(ctx, "head", epoch.Next())
	require.NoError(t, err)
	require.NoError(t, earlier.SaveSnapshot(ctx, persistence.Snapshot{PersistenceID: "snapshot", Seq: 7, Name: "s"}))
	require.NoError(t, earlier.Append(ctx, "event", epoch, firstEvent))
	_, err = connect(t, url).Exec(ctx, "DELETE FROM troupe.head WHERE id IN ('snapshot', 'event')")
	require.NoError(t, err)

	_, err = s.Claim(ctx, "head", epoch)
	require.ErrorIs(t, err, persistence.ErrFenced)

	require.NoError(t, ExpectNewIDs(ctx, s))
	highest, err := s.Claim(ctx, "event", epoch)
	require.NoError(t, err)
	require.EqualValues(t, 1, highest)

	require.NoError(t, ExpectNewIDs(ctx, s))
	recovery := prefetch.With(ctx, &prefetch.Request{Snapshot: true})
	_, err = s.Claim(recovery, "snapshot", epoch)
	require.NoError(t, err)
	require.EqualValues(t, 7, s.prefetchedIn(recovery, "snapshot").snapshot.Seq)
}

// Two owners race for ids that don't exist yet. The newer owner's claim must know each event that the
// older one has stored, and the older one must store nothing afterwards.
func TestTheNewerOfTwoRacingClaimsFencesTheOlder(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), pgtest.Database(t)
	older, newer := expectingNewIDs(t, url, Config{}), expectingNewIDs(t, url, Config{})
	for i := range 40 {
		id := fmt.Sprint("race/", i)
		var stored, seen uint64
		var both sync.WaitGroup
		both.Go(func() {
			_, err := older.Claim(ctx, id, epoch)
			if err == nil && older.Append(ctx, id, epoch, firstEvent) == nil {
				stored = 1
			}
		})
		both.Go(func() {
			var err error
			seen, err = newer.Claim(ctx, id, epoch.Next())
			assert.NoError(t, err)
		})
		both.Wait()
		require.Equal(t, stored, seen)
		next := []persistence.Event{{Seq: seen + 1, Name: "e"}}
		require.ErrorIs(t, older.Append(ctx, id, epoch, next), persistence.ErrFenced)
		require.NoError(t, newer.Append(ctx, id, epoch.Next(), next))
		require.NoError(t, ExpectNewIDs(ctx, older))
		require.NoError(t, ExpectNewIDs(ctx, newer))
	}
}

func TestARefusedFirstAppendLeavesItsIDEmpty(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), pgtest.Database(t)
	former := expectingNewIDs(t, url, Config{})
	_, err := former.Claim(ctx, "x", epoch)
	require.NoError(t, err)
	next := openOn(t, url)
	_, err = next.Claim(ctx, "x", epoch.Next())
	require.NoError(t, err)
	require.ErrorIs(t, former.Append(ctx, "x", epoch, firstEvent), persistence.ErrFenced)
	highest, err := next.HighestSeq(ctx, "x")
	require.NoError(t, err)
	require.Zero(t, highest)
}

// The first refused claim gives the writer a new row in the writer table. That row must not let it
// claim ids on the fast path, which doesn't check who owns the journal.
func TestTheFormerOwnerOfAJournalClaimsNoNewIDs(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), pgtest.Database(t)
	for _, east := range []struct {
		schema  string
		appends bool // whether its first write after the takeover is an append
	}{{"claims", false}, {"appends", true}} {
		former := expectingNewIDs(t, url, Config{Schema: east.schema, Owner: "east"})
		require.NoError(t, former.Append(ctx, "x", epoch, firstEvent))
		MustOpen(t, url, Config{Schema: east.schema, Owner: "west", TakeOverFrom: "east"})
		if east.appends {
			require.ErrorIs(t, former.Append(ctx, "x", epoch, []persistence.Event{{Seq: 2, Name: "e"}}), persistence.ErrFenced)
		}
		for i := range 2 * minNewBatches {
			_, err := former.Claim(ctx, fmt.Sprint("new", i), epoch)
			require.ErrorIs(t, err, persistence.ErrFenced)
		}
	}
}

func TestClaimsJoinTheFastPathOnlyIfItCanCompleteTheirBatch(t *testing.T) {
	claiming := func(id string, epoch actor.Epoch) *request {
		return &request{Write: &write{id: id, claims: true, epoch: epoch}}
	}
	a, b, first := claiming("a", epoch), claiming("b", epoch), appendingOne(t, "claimed", 1)
	w := &writer{newBatches: minNewBatches}
	w.cache.put("claimed", cachedHead{fence: epoch})
	appends, claims, others := w.split([]*request{b, first, a})
	require.Equal(t, []*request{first}, appends)
	require.Equal(t, []*request{a, b}, claims)
	require.Empty(t, others)

	for name, obstacle := range map[string]*request{
		"a second claim of an id":    claiming("a", epoch.Next()),
		"a claim of a known id":      claiming("claimed", epoch),
		"a claim without an epoch":   claiming("c", actor.Epoch{}),
		"an append to an unknown id": appendingOne(t, "a", 1),
		"a deletion":                 {Write: &write{id: "c", deleteTo: 1}},
	} {
		batch := []*request{b, a, obstacle}
		_, claims, others = w.split(batch)
		require.Empty(t, claims, name)
		require.Equal(t, batch, others, name)
	}
}

func TestTheUnusedHeadOfANewIDIsRemoved(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), pgtest.Database(t)
	s, conn := expectingNewIDs(t, url, Config{}), connect(t, url)
	var claim provisional.Claim
	_, err := s.Claim(provisional.With(ctx, &claim), "unused", epoch)
	require.NoError(t, err)
	claim.Release()
	require.Eventually(t, func() bool {
		var gone bool
		return conn.QueryRow(ctx, "SELECT NOT EXISTS (SELECT FROM troupe.head WHERE id = 'unused')").Scan(&gone) == nil && gone
	}, time.Minute, lockRetry)
}

func TestAClaimOfANewIDIsCommittedSynchronously(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), pgtest.Database(t)
	s, conn := expectingNewIDs(t, url+"&synchronous_commit=off", Config{}), connect(t, url)
	_, err := conn.Exec(ctx, "ALTER TABLE troupe.head ADD COLUMN committed text DEFAULT current_setting('synchronous_commit')")
	require.NoError(t, err)
	_, err = s.Claim(ctx, "x", epoch)
	require.NoError(t, err)
	var setting string
	require.NoError(t, conn.QueryRow(ctx, "SELECT committed FROM troupe.head WHERE id = 'x'").Scan(&setting))
	require.Equal(t, "on", setting)
}

// Another process has inserted the head of a new id, and its commit hangs.
func TestAClaimWaitsForAnUncommittedHead(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), pgtest.Database(t)
	s := expectingNewIDs(t, url, Config{})
	tx, err := connect(t, url).Begin(ctx)
	require.NoError(t, err)
	_, err = tx.Exec(ctx, "INSERT INTO troupe.head (id, known_to, deleted_to, fence) VALUES ('x', 0, 0, $1)", encodeEpoch(epoch.Next()))
	require.NoError(t, err)
	refusal := make(chan error, 1)
	go func() {
		_, err := s.Claim(ctx, "x", epoch)
		refusal <- err
	}()
	awaitLock(t, connect(t, url), 2)
	_, err = s.Claim(ctx, "y", epoch)
	require.NoError(t, err, "other ids aren't held up")
	require.NoError(t, tx.Commit(ctx))
	require.ErrorIs(t, <-refusal, persistence.ErrFenced)
}

package cassandra_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra"
	"github.com/troupe-go/troupe/persistence/internal/provisional"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

func replay(s *cassandra.Store, id string) (events []persistence.Event, err error) {
	for e, err := range s.Replay(context.Background(), id, 1, persistence.SeqMax) {
		if err != nil {
			return events, err
		}
		events = append(events, e)
	}
	return events, nil
}

func (j journal) count(table string) (rows int) {
	j.t.Helper()
	require.NoError(j.t, j.query("SELECT count(*) FROM @"+table).Scan(&rows))
	return rows
}

func largeEvents(first, last uint64) []persistence.Event {
	events := persistencetest.Events("x", epochOf(1), first, last)
	for i := range events {
		events[i].Payload = bytes.Repeat([]byte{byte(events[i].Seq)}, persistence.PayloadMax)
	}
	return events
}

func TestTheLargestAppendIsStoredAndALargerAppendIsNotSent(t *testing.T) {
	j := newJournal(t)
	s := j.open(cassandra.Config{})
	err := s.Append(t.Context(), "x", epochOf(1), largeEvents(1, 8))
	require.ErrorIs(t, err, persistence.ErrInvalid)
	require.ErrorContains(t, err, "AppendBytesMax")
	require.Zero(t, j.count("pages"))

	require.NoError(t, s.Append(t.Context(), "x", epochOf(1), largeEvents(1, 7)))
	events, err := replay(s, "x")
	require.NoError(t, err)
	require.Equal(t, largeEvents(1, 7), events)
	require.Len(t, (&follower{store: s}).await(t, 7), 7)
}

func TestDamagedAndMissingEventsAreReported(t *testing.T) {
	for name, damage := range map[string]string{
		"damaged":   "UPDATE @history SET payload = 0x00 WHERE id = 'x' AND section = 0 AND seq = 2 IF EXISTS",
		"misplaced": "UPDATE @history SET offset_commit = 7 WHERE id = 'x' AND section = 0 AND seq = 2 IF EXISTS",
		"missing":   "DELETE FROM @history WHERE id = 'x' AND section = 0 AND seq = 2 IF EXISTS",
	} {
		t.Run(name, func(t *testing.T) {
			j := newJournal(t)
			s := j.open(cassandra.Config{})
			put(t, s, "x", 1, 3)
			require.NoError(t, j.query(damage).Exec())
			events, err := replay(s, "x")
			require.ErrorIs(t, err, persistence.ErrCorrupt)
			require.Len(t, events, 1)
			f := &follower{store: s}
			require.ErrorIs(t, f.read(), persistence.ErrCorrupt)
			require.Equal(t, []string{"x:1"}, f.names)
		})
	}
}

func TestLargeSnapshotsAreStoredInChunksAndDeletedWhole(t *testing.T) {
	j, ctx := newJournal(t), t.Context()
	s := j.open(cassandra.Config{})
	snapshot := func(seq uint64, size int) persistence.Snapshot {
		return persistence.Snapshot{PersistenceID: "x", Seq: seq, Epoch: epochOf(1), Name: "s", Payload: bytes.Repeat([]byte{1, 2, byte(seq)}, size/3)}
	}
	load := func() persistence.Snapshot {
		loaded, err := s.LoadSnapshot(ctx, "x", math.MaxUint64)
		require.NoError(t, err)
		return loaded
	}
	for _, snap := range []persistence.Snapshot{snapshot(1, 1<<20), snapshot(2, 1<<20), snapshot(2, 17<<20)} {
		require.NoError(t, s.SaveSnapshot(ctx, snap))
		require.Equal(t, snap.Checksum(), load().Checksum())
	}
	require.NoError(t, j.query("TRUNCATE @chunks").Exec())
	require.Equal(t, persistence.Snapshot{Skipped: 2}, load())

	require.NoError(t, s.SaveSnapshot(ctx, snapshot(3, 1<<20)))
	require.NoError(t, s.SaveSnapshot(ctx, snapshot(4, 1<<20)))
	require.NoError(t, s.DeleteSnapshots(ctx, "x", 0, 3))
	require.Equal(t, snapshot(4, 1<<20).Checksum(), load().Checksum())
	require.NoError(t, s.DeleteSnapshots(ctx, "x", 0, math.MaxUint64))
	require.Zero(t, j.count("chunks"))
	require.Zero(t, j.count("uploads"))
}

func TestASlowClockDoesNotHideASnapshotBehindAnEarlierDeletion(t *testing.T) {
	j, ctx := newJournal(t), t.Context()
	fast, slow := j.open(skewed(time.Hour)), j.open(skewed(-time.Hour))
	snap := persistence.Snapshot{PersistenceID: "x", Seq: 1, Name: "s", Payload: make([]byte, 1<<20)}
	require.NoError(t, fast.SaveSnapshot(ctx, snap))
	require.NoError(t, fast.DeleteSnapshots(ctx, "x", 0, 9))
	require.NoError(t, slow.SaveSnapshot(ctx, snap))
	loaded, err := fast.LoadSnapshot(ctx, "x", 9)
	require.NoError(t, err)
	require.Equal(t, snap.Checksum(), loaded.Checksum())
	require.NoError(t, slow.DeleteSnapshots(ctx, "x", 0, 9))
	require.Zero(t, j.count("chunks"))
}

func TestOnlyAnUnusedHeadIsRemoved(t *testing.T) {
	j, ctx := newJournal(t), t.Context()
	s := j.open(cassandra.Config{})
	uses := map[string]func(id string) error{
		"unused":  func(string) error { return nil },
		"claimed": func(id string) error { _, err := s.Claim(ctx, id, epochOf(2)); return err },
		"saved": func(id string) error {
			return s.SaveSnapshot(ctx, persistence.Snapshot{PersistenceID: id, Seq: 1, Epoch: epochOf(2), Name: "s"})
		},
		"written": func(id string) error {
			return s.Append(ctx, id, epochOf(2), persistencetest.Events(id, epochOf(2), 1, 1))
		},
	}
	for id, use := range uses {
		var claim provisional.Claim
		_, err := s.Claim(provisional.With(ctx, &claim), id, epochOf(2))
		require.NoError(t, errors.Join(err, use(id)))
		claim.Release()
	}
	require.NoError(t, s.Close())
	s = j.open(cassandra.Config{})
	for id := range uses {
		_, err := s.Claim(ctx, id, epochOf(1))
		require.Equal(t, id != "unused", errors.Is(err, persistence.ErrFenced), "%s: %v", id, err)
	}
}

func TestTheStampIsTheHighestOfAllProcesses(t *testing.T) {
	j := newJournal(t)
	one, other := j.open(cassandra.Config{}), j.open(cassandra.Config{})
	_, err := one.Claim(t.Context(), "x", actor.Epoch{Cluster: 1 << 63})
	require.NoError(t, err)
	put(t, other, "y", 1, 1)
	stamp, err := other.Stamp(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, uint64(1<<63), stamp)
	require.Equal(t, one.ID(), other.ID())
}

func TestAJournalHasOneOwner(t *testing.T) {
	j, ctx := newJournal(t), t.Context()
	changes := make(chan error, 16)
	first := j.open(cassandra.Config{Owner: "first", OnChange: func(err error) { changes <- err }})
	put(t, first, "x", 1, 1)
	_, err := j.tryOpen(cassandra.Config{Owner: "second"})
	require.True(t, persistence.IsOwned(err), "%v", err)

	visitor := j.open(cassandra.Config{})
	_, err = visitor.Claim(ctx, "x", epochOf(2))
	require.True(t, persistence.IsOwned(err), "%v", err)
	require.Equal(t, []string{"x:1"}, (&follower{store: visitor}).await(t, 1))

	second := j.open(cassandra.Config{Owner: "second", TakeOverFrom: "first"})
	err = first.Append(ctx, "x", epochOf(1), persistencetest.Events("x", epochOf(1), 2, 2))
	require.True(t, persistence.IsOwned(err), "%v", err)
	require.True(t, persistence.IsOwned(<-changes))
	require.True(t, persistence.IsOwned(first.Err()))
	put(t, second, "x", 2, 2)
	require.Equal(t, []string{"x:1", "x:2"}, (&follower{store: second}).await(t, 2))
}

func TestAStoreStopsWritingToAJournalThatWasEmptied(t *testing.T) {
	j := newJournal(t)
	changes := make(chan error, 16)
	s := j.open(cassandra.Config{OnChange: func(err error) { changes <- err }})
	require.NoError(t, j.query("TRUNCATE @journal").Exec())
	require.ErrorContains(t, <-changes, "restart the process")
	_, err := s.Claim(t.Context(), "x", epochOf(1))
	require.ErrorIs(t, err, persistence.ErrUnavailable)
}

func TestARepairIsRefusedWhileAnotherProcessAppends(t *testing.T) {
	j := newJournal(t)
	s := j.open(cassandra.Config{})
	require.ErrorIs(t, s.SetHead(t.Context(), "x", persistence.Head{}), persistence.ErrInvalid)
	writing, stop := context.WithCancel(t.Context())
	put(t, s, "x", 1, 1)
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for seq := uint64(2); s.Append(writing, "x", epochOf(1), persistencetest.Events("x", epochOf(1), seq, seq)) == nil; {
			seq++
		}
	}()
	_, err := j.tryOpen(cassandra.Config{Repair: true})
	stop()
	<-stopped
	require.ErrorContains(t, err, "stop all nodes")
	require.NoError(t, s.Close())
	j.open(cassandra.Config{Repair: true})
}

func TestManyProcessesOpenAJournalAtOnce(t *testing.T) {
	const processes = 12
	j := newJournal(t)
	id := j.open(cassandra.Config{}).ID()
	stores := make([]*cassandra.Store, processes)
	var group errgroup.Group
	for i := range stores {
		group.Go(func() (err error) {
			if stores[i], err = j.tryOpen(cassandra.Config{}); err != nil {
				return err
			}
			return stores[i].Append(t.Context(), fmt.Sprint(i), epochOf(1), persistencetest.Events("", epochOf(1), 1, 1))
		})
	}
	require.NoError(t, group.Wait())
	logs := map[uint64]bool{}
	for i, s := range stores {
		require.Equal(t, id, s.ID())
		at, err := s.OffsetOf(t.Context(), fmt.Sprint(i), 1)
		require.NoError(t, err)
		logs[at.Index] = true
	}
	require.Len(t, logs, processes, "each process has a log of its own")
	require.Len(t, (&follower{store: stores[0]}).await(t, processes), processes)
}

func TestALiveRowPrecedesDeletedEvents(t *testing.T) {
	j := newJournal(t)
	s := j.open(cassandra.Config{})
	put(t, s, "x", 1, 3)
	require.NoError(t, s.DeleteTo(t.Context(), "x", epochOf(1), 2))
	var section int
	require.NoError(t, j.query("SELECT section FROM @history WHERE id = 'x' LIMIT 1").Scan(&section))
	require.Negative(t, section, "each append would scan the deleted events")
}

package cassandra_test

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/bookkeeping"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra"
	"github.com/troupe-go/troupe/testkit"
)

func TestEntitiesRecoverTheirBookkeeping(t *testing.T) {
	t.Parallel()
	j := newJournal(t)
	bookkeeping.Write(t, j.open(cassandra.Config{}))
	bookkeeping.Check(t, j.open(cassandra.Config{}))
}

func TestWriteBookkeepingFixture(t *testing.T) {
	if *fixtureCommit == "" {
		t.Skip("needs -cassandra.fixture")
	}
	j := newJournal(t)
	s := j.open(cassandra.Config{})
	bookkeeping.Write(t, s)
	require.NoError(t, s.Close())
	j.saveDump(filepath.Join("testdata", "bookkeeping"))
}

func TestBookkeepingFixturesStayReadable(t *testing.T) {
	t.Parallel()
	paths, err := filepath.Glob("testdata/bookkeeping/*.cql.gz")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			j := newJournal(t)
			j.restore(path)
			bookkeeping.Check(t, j.open(cassandra.Config{}))
		})
	}
}

type (
	// padded and paddedAndCounted are two releases of a state. Padding determines the snapshot's size.
	padded           struct{ Padding []byte }
	paddedAndCounted struct {
		Padding []byte
		Events  int
	}
	// constant stores an event for the command true, after which its state is next. It answers with its state.
	constant[S any] struct {
		persistence.Effects[S, counted]
		next S
	}
)

func (b constant[S]) Decide(_ S, stores bool) persistence.Effect[S, counted] {
	effect := b.None()
	if stores {
		effect = b.Persist(counted{})
	}
	return persistence.ReplyWith(effect, actor.Returns[S]{}, func(s S) S { return s })
}

func (b constant[S]) Evolve(S, counted) S { return b.next }

// runRelease starts an entity, sends it a command, and requires the state want. It stops the entity once the
// given number of snapshots is saved, and returns the number of events that the recovery has replayed.
func runRelease[S any](t *testing.T, s *cassandra.Store, id string, stores bool, want S, snapshots uint64) uint64 {
	t.Helper()
	sys := testkit.New(t, actor.Config{Clock: testkit.NewClock()})
	require.NoError(t, codec.Register[counted](sys.Registry(), "cassandra.Counted.v1"))
	require.NoError(t, codec.Register[S](sys.Registry(), "cassandra.Padded.v1"))
	cfg := persistence.Config[S]{ID: id, Journal: s, Snapshots: s, SnapshotEvery: 1, Epoch: epochOf(1)}
	ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[bool] { return persistence.New(constant[S]{next: want}, cfg) })
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), patient)
	defer cancel()
	got, err := actor.AskAs[S](ctx, ref.PID(), stores)
	require.NoError(t, err)
	require.Equal(t, want, got)
	require.Eventually(t, func() bool { return persistence.StatsOf(sys).Snapshots == snapshots }, patient, 10*time.Millisecond)
	require.NoError(t, sys.Stop(ctx))
	return persistence.StatsOf(sys).Replayed
}

// After a replay for a new field, the entity overwrites the row of its outdated snapshot. Either payload may
// be in that row, or in separate chunks.
func TestASnapshotReplacesOneWithTheSameSequenceNumber(t *testing.T) {
	t.Parallel()
	const inRow, inChunks = 10, 300 << 10
	j := newJournal(t)
	s := j.open(cassandra.Config{})
	for _, sizes := range [][2]int{{inRow, inRow}, {inRow, inChunks}, {inChunks, inRow}, {inChunks, inChunks}} {
		id := fmt.Sprint("padded/", sizes)
		runRelease(t, s, id, true, padded{bytes.Repeat([]byte("a"), sizes[0])}, 1)
		updated := paddedAndCounted{bytes.Repeat([]byte("b"), sizes[1]), 1}
		require.EqualValues(t, 1, runRelease(t, s, id, false, updated, 1), "%s: the new field needs a replay", id)
		require.Zero(t, runRelease(t, s, id, false, updated, 0), "%s: the new snapshot has the field", id)

		require.NoError(t, s.DeleteSnapshots(t.Context(), id, 1, 1))
		require.Zero(t, j.count("chunks"), "%s: an erasure must also remove the replaced payload", id)
	}
}

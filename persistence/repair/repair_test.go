package repair_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/repair"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type (
	counted struct{ N int }
	counter struct{ N int }
)

// filled returns a store with three ids of ten events each. a/1 is complete, a/2 lacks the first four
// events, which a snapshot covers, and the events of b/1 had two owners.
func filled(t *testing.T) *persistence.Memory {
	t.Helper()
	s, ctx := persistence.NewMemory(), t.Context()
	old, now := actor.Epoch{Cluster: 1}, actor.Epoch{Cluster: 2}
	for _, id := range []string{"a/1", "a/2"} {
		require.NoError(t, s.Append(ctx, id, old, persistencetest.Events(id, old, 1, 10)))
	}
	require.NoError(t, s.SaveSnapshot(ctx, persistence.Snapshot{PersistenceID: "a/2", Seq: 5, Epoch: old, Name: "kit.Counter.v1"}))
	require.NoError(t, s.DeleteTo(ctx, "a/2", old, 4))
	require.NoError(t, s.Append(ctx, "b/1", old, persistencetest.Events("b/1", old, 1, 7)))
	require.NoError(t, s.Append(ctx, "b/1", now, persistencetest.Events("b/1", now, 8, 10)))
	return s
}

func problems(t *testing.T, s repair.Store, types repair.Types) (all []repair.Problem) {
	t.Helper()
	for p, err := range repair.Verify(t.Context(), s, types, "") {
		require.NoError(t, err)
		all = append(all, p)
	}
	return all
}

func TestVerifyReportsUnregisteredTypesAndUndecodableEvents(t *testing.T) {
	s := filled(t)
	require.Empty(t, problems(t, s, repair.Types{}))

	types := repair.Types{Scope: codec.Scope{Registry: codec.NewRegistry()}}
	found := problems(t, s, types)
	require.Len(t, found, 2, "each name once: %v", found)
	require.Equal(t, []any{"a/1", repair.Unregistered, uint64(1)}, []any{found[0].ID, found[0].Kind, found[0].Seq})
	require.Equal(t, "register kit.Counted.v1, or its new name with codec.Alias", found[0].Cure)
	require.Equal(t, []any{"a/2", repair.Unregistered, uint64(5)}, []any{found[1].ID, found[1].Kind, found[1].Seq})

	require.NoError(t, codec.Register[counted](types.Scope.Registry, "kit.Counted.v1"))
	require.NoError(t, codec.Register[counter](types.Scope.Registry, "kit.Counter.v1"))
	require.Equal(t, repair.Undecodable, problems(t, s, types)[0].Kind, "the events are no msgpack")
}

func TestASnapshotAheadOfTheJournalIsFoundAndDeleted(t *testing.T) {
	s := filled(t)
	require.NoError(t, s.SaveSnapshot(t.Context(), persistence.Snapshot{PersistenceID: "a/2", Seq: 12, Epoch: actor.Epoch{Cluster: 1}, Name: "n"}))
	found := problems(t, s, repair.Types{})
	require.Len(t, found, 1)
	require.Equal(t, repair.SnapshotAhead, found[0].Kind)

	for range 2 { // a dry run changes nothing, so it reports the same steps again
		steps, err := repair.Rebuild(t.Context(), s, "a/2", false)
		require.NoError(t, err)
		require.Equal(t, []string{`the snapshots of "a/2" after event 5 are deleted`}, steps)
	}
	_, err := repair.Rebuild(t.Context(), s, "a/2", true)
	require.NoError(t, err)
	require.Empty(t, problems(t, s, repair.Types{}))
}

// busy is a store to which a node writes while it is read.
type busy struct{ *persistence.Memory }

func (b busy) OffsetOf(ctx context.Context, id string, seq uint64) (persistence.Offset, error) {
	e := actor.Epoch{Cluster: 2}
	err := b.Append(ctx, id, e, persistencetest.Events(id, e, seq, seq))
	if err == nil {
		err = b.SaveSnapshot(ctx, persistence.Snapshot{PersistenceID: id, Seq: seq, Epoch: e, Name: "n"})
	}
	if err != nil {
		return persistence.Offset{}, err
	}
	return b.Memory.OffsetOf(ctx, id, seq)
}

func TestAJournalInUseIsVerified(t *testing.T) {
	require.Empty(t, problems(t, busy{filled(t)}, repair.Types{}))
}

func TestTruncateDeletesLaterEventsUnlessThatPreventsRecovery(t *testing.T) {
	s, ctx := filled(t), t.Context()
	for _, apply := range []bool{false, true} {
		events, err := repair.Truncate(ctx, s, "a/1", 7, apply)
		require.NoError(t, err)
		require.EqualValues(t, 3, events)
		highest, err := s.HighestSeq(ctx, "a/1")
		require.NoError(t, err)
		require.Equal(t, apply, highest == 7)
	}
	_, err := repair.Truncate(ctx, s, "a/2", 4, true)
	require.ErrorContains(t, err, "no snapshot up to event 4 contains them", "it could never recover again")
	events, err := repair.Truncate(ctx, s, "a/2", 5, true)
	require.NoError(t, err)
	require.EqualValues(t, 5, events)
	events, err = repair.Truncate(ctx, s, "a/2", 0, true)
	require.NoError(t, err)
	require.EqualValues(t, 1, events)
	_, err = repair.Truncate(ctx, s, "a/2", 0, true)
	require.ErrorIs(t, err, persistence.ErrInvalid, "it is gone")
	require.Empty(t, problems(t, s, repair.Types{}))
}

func TestCopyTransfersNewEventsAndRejectsADivergedDestination(t *testing.T) {
	from, to, ctx := filled(t), persistence.NewMemory(), t.Context()
	want := repair.Copied{IDs: 3, Events: 26, Snapshots: 1}
	for _, apply := range []bool{false, true} {
		all, err := repair.Copy(ctx, from, to, "", apply)
		require.NoError(t, err)
		require.Equal(t, want, all)
	}
	for _, id := range []string{"a/1", "a/2", "b/1"} {
		require.Equal(t, stored(t, from, id), stored(t, to, id))
	}
	all, err := repair.Copy(ctx, from, to, "", true)
	require.NoError(t, err)
	require.Equal(t, repair.Copied{}, all, "there is nothing new")

	now := actor.Epoch{Cluster: 2}
	require.NoError(t, from.Append(ctx, "b/1", now, persistencetest.Events("b/1", now, 11, 12)))
	all, err = repair.Copy(ctx, from, to, "b", true)
	require.NoError(t, err)
	require.Equal(t, repair.Copied{IDs: 1, Events: 2}, all)
	require.ErrorIs(t, to.Append(ctx, "b/1", actor.Epoch{Cluster: 1}, nil), persistence.ErrFenced)

	require.NoError(t, to.Append(ctx, "b/1", now, persistencetest.Events("b/1", now, 13, 13)))
	_, err = repair.Copy(ctx, from, to, "b", true)
	require.ErrorIs(t, err, persistence.ErrConflict)
	other := persistencetest.Events("x", now, 13, 13) // with the payload of another id
	require.NoError(t, from.Append(ctx, "b/1", now, other))
	_, err = repair.Copy(ctx, from, to, "b", true)
	require.ErrorContains(t, err, "event 13 differs in the destination")
}

type content struct {
	Head     persistence.Head
	Events   []persistence.Event
	Snapshot uint64
}

func stored(t *testing.T, s repair.Store, id string) (c content) {
	t.Helper()
	var err error
	c.Head, err = s.ReadHead(t.Context(), id)
	require.NoError(t, err)
	for e, err := range s.Replay(t.Context(), id, 1, persistence.SeqMax) {
		require.NoError(t, err)
		c.Events = append(c.Events, e)
	}
	snap, err := s.LoadSnapshot(t.Context(), id, persistence.SeqMax)
	require.NoError(t, err)
	c.Snapshot = snap.Seq
	return c
}

func TestCommandsPrintTheirResultsAndRejectBadArguments(t *testing.T) {
	stores := map[string]repair.Store{"old": filled(t), "new": persistence.NewMemory()}
	run := func(line string) (string, error) {
		var out strings.Builder
		err := repair.Run(t.Context(), repair.Tool{Out: &out, Open: func(_ context.Context, name string, _ bool) (repair.Store, func() error, error) {
			if s := stores[name]; s != nil {
				return s, func() error { return nil }, nil
			}
			return nil, nil, errors.New("there is no store " + name)
		}}, strings.Fields(line))
		return out.String(), err
	}
	for _, c := range [][2]string{
		{"verify old", "nothing is wrong\n"},
		{"list old a", "a/1\t10\na/2\t10\n"},
		{"show old a/1 10", "10\t2026-03-01T12:00:00Z\tkit.Counted.v1\t7 bytes\n"},
		{"rebuild old a/1", "there is nothing to rebuild\n"},
		{"truncate old a/1 7", "3 events of a/1 would be deleted\nadd -apply to do it\n"},
		{"copy old new", "would be copied: ids 3, events 26, snapshots 1\nadd -apply to do it\n"},
		{"truncate -apply old a/1 7", "3 events of a/1 are deleted\n"},
		{"delete old a/1 -apply", "7 events of a/1 are deleted\n"},
		{"copy old new -apply", "copied: ids 2, events 16, snapshots 1\n"},
		{"list new", "a/2\t10\nb/1\t10\n"},
	} {
		out, err := run(c[0])
		require.NoError(t, err, c[0])
		require.Equal(t, c[1], out, c[0])
	}
	for line, says := range map[string]string{
		"": "a command and a store are needed", "verify": "are needed", "burn old": "burn: unknown", "show old": "other arguments",
		"list older": "no store older", "truncate old b/1 x": "want the number of an event", "truncate old b/1 0": "use delete", "list old -f": "flag provided",
	} {
		_, err := run(line)
		require.ErrorContains(t, err, says, line)
	}
}

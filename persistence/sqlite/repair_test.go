package sqlite_test

import (
	"database/sql"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/repair"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

func TestSQLitePassesTheRepairerSuite(t *testing.T) {
	persistencetest.Repairer(t, func(t testing.TB) repair.Store { return open(t, file(t), sqlite.Config{Repair: true}) })
}

func TestNobodyElseMayUseAFileInRepair(t *testing.T) {
	path, head := file(t), persistence.Head{Highest: 1, DeletedTo: 1}
	s, err := sqlite.Open(path, sqlite.Config{Owner: "shop"})
	require.NoError(t, err)
	require.ErrorContains(t, s.SetHead(t.Context(), "x", head), "set Config.Repair")
	_, err = sqlite.Open(path, sqlite.Config{Repair: true})
	require.ErrorIs(t, err, persistence.ErrUnavailable)
	require.ErrorContains(t, err, "other processes have the file open")
	require.NoError(t, s.Close())
	require.NoError(t, open(t, path, sqlite.Config{Repair: true}).SetHead(t.Context(), "x", head), "it needn't know the owner")
}

func TestNoOtherProcessMayUseAFileInRepair(t *testing.T) {
	path := file(t)
	other := start(t, "writer", path)
	other.read(1)
	_, err := sqlite.Open(path, sqlite.Config{Repair: true})
	require.ErrorContains(t, err, "other processes have the file open")
	require.NoError(t, other.cmd.Process.Kill())
	_ = other.cmd.Wait()
	open(t, path, sqlite.Config{Repair: true})
}

// spoil runs statements on the file while no store has it open.
func spoil(t *testing.T, path string, statements ...string) {
	t.Helper()
	db, err := sql.Open("sqlite", path)
	require.NoError(t, err)
	for _, s := range statements {
		_, err := db.Exec(s)
		require.NoError(t, err)
	}
	require.NoError(t, db.Close())
}

func TestDamageIsFoundAndMended(t *testing.T) {
	path, ctx, epoch := file(t), t.Context(), actor.Epoch{Cluster: 1}
	s, err := sqlite.Open(path, sqlite.Config{})
	require.NoError(t, err)
	for _, id := range []string{"gap", "head", "snapshot", "sound", "sum"} {
		require.NoError(t, s.Append(ctx, id, epoch, persistencetest.Events(id, epoch, 1, 10)))
		for _, seq := range []uint64{4, 8} {
			require.NoError(t, s.SaveSnapshot(ctx, persistence.Snapshot{PersistenceID: id, Seq: seq, Epoch: epoch, Name: "n"}))
		}
	}
	require.NoError(t, s.Close())
	of := func(id string) string { return "(SELECT key FROM head WHERE id = '" + id + "')" }
	spoil(t, path, "DELETE FROM event WHERE seq = 7 AND head = "+of("gap"), "UPDATE head SET highest = 8 WHERE id = 'head'",
		"UPDATE snapshot SET name = 'm' WHERE seq = 8 AND head = "+of("snapshot"), "UPDATE event SET payload = x'00' WHERE seq = 3 AND head = "+of("sum"))

	s = open(t, path, sqlite.Config{Repair: true})
	found := map[string][]any{}
	for p, err := range repair.Verify(ctx, s, repair.Types{}, "") {
		require.NoError(t, err)
		require.Nil(t, found[p.ID])
		found[p.ID] = []any{p.Kind, p.Seq, p.Cure}
	}
	require.Equal(t, map[string][]any{
		"gap":      {repair.Damaged, uint64(7), "restore a backup, or truncate after 6, which loses 4 events"},
		"head":     {repair.BeyondHead, uint64(9), "rebuild"},
		"snapshot": {repair.SnapshotDamaged, uint64(5), "rebuild"},
		"sum":      {repair.Damaged, uint64(3), "restore a backup, or truncate after 2, which loses 8 events"},
	}, found)
	for _, id := range []string{"head", "snapshot", "sound"} {
		_, err := repair.Rebuild(ctx, s, id, true)
		require.NoError(t, err)
	}
	for id, after := range map[string]uint64{"gap": 6, "sum": 2} {
		_, err := repair.Truncate(ctx, s, id, after, true)
		require.NoError(t, err)
	}
	for p, err := range repair.Verify(ctx, s, repair.Types{}, "") {
		require.NoError(t, err)
		require.Fail(t, "it isn't mended", "%+v", p)
	}
	for id, want := range map[string]uint64{"gap": 6, "head": 10, "snapshot": 10, "sound": 10, "sum": 2} {
		highest, err := s.Claim(ctx, id, epoch)
		require.NoError(t, err)
		require.Equal(t, want, highest, id)
	}
}

func TestAnImportIsAtomic(t *testing.T) {
	s, owner, ctx := open(t, file(t), sqlite.Config{}), actor.Epoch{Cluster: 1}, t.Context()
	events := append(persistencetest.Events("a", owner, 1, 2), persistencetest.Events("b", owner, 2, 2)...)
	require.ErrorIs(t, s.Import(ctx, events), persistence.ErrConflict)
	require.NoError(t, s.Import(ctx, events[:2]), "the refused import has stored nothing")
	require.NoError(t, s.Append(ctx, "a", owner, persistencetest.Events("a", owner, 3, 3)))
}

package persistencetest_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

func TestSurvivesSnapshotNamesTheStateAndTheFieldThatChange(t *testing.T) {
	type note struct{ Value any }
	reg := codec.NewRegistry()
	failures := func(adapters *persistence.Adapters, states ...note) []string {
		return catch(func(t testing.TB) { persistencetest.SurvivesSnapshot(t, reg, adapters, states...) })
	}
	require.Contains(t, failures(nil, note{})[0], "state 0 can't be stored")

	require.NoError(t, codec.Register[note](reg, "note"))
	caught := failures(nil, note{"text"}, note{1})
	require.Len(t, caught, 1)
	require.Contains(t, caught[0], "state 1 would restore another state, in which persistencetest_test.note.Value")

	forgetful, err := persistence.NewAdapters(reg, persistence.FromJournal("note", func(note) []note { return []note{{"other"}} }))
	require.NoError(t, err)
	require.Len(t, failures(forgetful, note{"text"}), 1)
}

package migration_test

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence/internal/migration"
)

func load(text string, names ...string) ([]migration.Script, error) {
	files := fstest.MapFS{}
	for _, name := range names {
		files["migrations/"+name] = &fstest.MapFile{Data: []byte(text)}
	}
	return migration.Load(files)
}

func TestLineEndingsDoNotChangeAScript(t *testing.T) {
	unix, err := load("SELECT 1;\nSELECT 2;\n", "0001_a.sql")
	require.NoError(t, err)
	windows, err := load("SELECT 1;\r\nSELECT 2;\r\n", "0001_a.sql")
	require.NoError(t, err)
	require.Equal(t, unix, windows)
	edited, err := load("SELECT 1;\nSELECT 3;\n", "0001_a.sql")
	require.NoError(t, err)
	require.NotEqual(t, unix[0].Checksum, edited[0].Checksum)
}

func TestMisnamedScriptsAreRefused(t *testing.T) {
	_, err := load("", "0001_a.sql", "0003_b.expand.sql")
	require.ErrorContains(t, err, "0003_b.expand.sql: want number 0002")
	_, err = load("", "0001_a.expand.sql", "0001_b.expand.sql")
	require.ErrorContains(t, err, "0001_b.expand.sql: want number 0002")
	_, err = load("", "0001_a.expand.sql", "0002_b.sql")
	require.ErrorContains(t, err, "0002_b.sql: want a name that ends in .expand.sql")
}

func TestAnExpansionDoesNotWaitForAnEarlierContraction(t *testing.T) {
	all, err := load("", "0001_a.sql", "0002_b.expand.sql", "0003_c.contract.sql", "0004_d.expand.sql")
	require.NoError(t, err)
	state := migration.State{Version: 1, Checksums: map[int]string{2: all[1].Checksum}}
	require.Empty(t, state.Pending(all, migration.Base))
	require.Equal(t, []string{"0004_d.expand.sql"}, migration.Names(state.Pending(all, migration.Expand)))
	require.Equal(t, []string{"0003_c.contract.sql"}, migration.Names(state.Pending(all, migration.Contract)))
	require.Equal(t, []string{"0001_a.sql"}, migration.Names(state.Unrecorded(all)))
}

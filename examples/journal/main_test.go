package main

import (
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/sqlite"
)

func TestAJournalIsCopied(t *testing.T) {
	from, to := filepath.Join(t.TempDir(), "old.db"), filepath.Join(t.TempDir(), "new.db")
	s, err := sqlite.Open(from, sqlite.Config{})
	require.NoError(t, err)
	require.NoError(t, s.Append(t.Context(), "cart/ada", actor.Epoch{}, []persistence.Event{{Seq: 1, Name: "shop.Added.v1"}}))
	require.NoError(t, s.Close())
	var out strings.Builder
	for _, line := range []string{"verify " + from, "copy -apply " + from + " " + to, "list " + to} {
		require.NoError(t, run(&out, strings.Fields(line)))
	}
	require.Equal(t, "nothing is wrong\ncopied: ids 1, events 1, snapshots 0\ncart/ada\t1\n", out.String())
	out.Reset()
	require.NoError(t, run(&out, []string{"sql", "1"}))
	require.Contains(t, out.String(), "CREATE TABLE troupe.writer")
	require.ErrorContains(t, run(&out, []string{"sql", "x"}), "want a number")
	_, _, err = open(t.Context(), "postgres://nobody@127.0.0.1:1/x", false)
	require.Error(t, err)
}

func TestSchemaCommandsPrintSQLAndFinalizeAnExistingStore(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal.db")
	output := func(line string) string {
		t.Helper()
		var out strings.Builder
		require.NoError(t, run(&out, strings.Fields(line)))
		return out.String()
	}
	require.ErrorIs(t, run(io.Discard, []string{"finalize", path}), fs.ErrNotExist)
	s, err := sqlite.Open(path, sqlite.Config{})
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Close()) }()
	output("finalize " + path + " -apply")
	require.Equal(t, "no contract migration is pending\n", output("finalize "+path))
	require.Contains(t, output("sql -schema shop 0"), `CREATE TABLE "shop".head`)
	require.Contains(t, output("sql finalize --schema=shop"), "schema shop is older than version")
	require.ErrorContains(t, run(io.Discard, []string{"finalize"}), "finalize STORE")
}

package sqlite_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/ddata/ddatatest"
)

func TestSQLitePassesTheSharedDataStoreSuite(t *testing.T) {
	db := openView(t)
	_, err := db.Exec("PRAGMA journal_mode = WAL")
	require.NoError(t, err)
	ddatatest.Store(t, func(*testing.T) ddata.Store { return &ddata.SQL{DB: db} })
}

func TestTheManualsStatementDeletesTheOwnerOfDurableKeys(t *testing.T) {
	guide, err := os.ReadFile("../../docs/guides/distributed-data.md")
	require.NoError(t, err)
	statement := string(regexp.MustCompile(`DELETE FROM troupe_data .*;`).Find(guide))
	store := &ddata.SQL{DB: openView(t)}
	other := ddata.Record{Key: "blog", Revision: 1, Value: []byte(`{"cluster":"blog"}`)}
	_, err = store.Save(t.Context(), "troupe.owners", []ddata.Replacement{
		{Record: ddata.Record{Key: "data", Revision: 1, Value: []byte(`{"cluster":"shop"}`)}}, {Record: other},
	})
	require.NoError(t, err)

	_, err = store.DB.Exec(strings.ReplaceAll(statement, "BYTEA", "BLOB"))
	require.NoError(t, err)
	left, err := store.Load(t.Context(), "troupe.owners")
	require.NoError(t, err)
	require.Equal(t, []ddata.Record{other}, left)
}

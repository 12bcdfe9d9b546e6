package artifactstate_test

import (
	"database/sql"
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/internal/baseline"
)

var fromBaseline = flag.Bool("baseline", false, "update a cluster from the newest release to the working tree, and back; needs the git history")

// schemaOf lists the columns and indexes of a store.
func schemaOf(t *testing.T, data string) (items []string) {
	t.Helper()
	driver, query := "pgx", `SELECT table_name || '.' || column_name FROM information_schema.columns WHERE table_schema NOT IN ('pg_catalog', 'information_schema')
		UNION SELECT indexname FROM pg_indexes WHERE schemaname <> 'pg_catalog' ORDER BY 1`
	if !strings.Contains(data, "://") {
		data += "?_pragma=busy_timeout(30000)"
		driver, query = "sqlite", `SELECT m.name || '.' || c.name FROM sqlite_schema m, pragma_table_info(m.name) c WHERE m.type = 'table'
			UNION SELECT name FROM sqlite_schema WHERE type = 'index' ORDER BY 1`
	}
	db, err := sql.Open(driver, data)
	require.NoError(t, err)
	defer db.Close()
	rows, err := db.QueryContext(t.Context(), query)
	require.NoError(t, err)
	defer rows.Close()
	for rows.Next() {
		var item string
		require.NoError(t, rows.Scan(&item))
		items = append(items, item)
	}
	require.NoError(t, rows.Err())
	require.NotEmpty(t, items)
	return items
}

// TestUpdateFromTheBaselineAndBack replaces each process of the newest release by one of the
// working tree, under load, and then the other way round. The store keeps the newer schema, so the
// release's processes start on it during the rollback.
func TestUpdateFromTheBaselineAndBack(t *testing.T) {
	if !*fromBaseline {
		t.Skip("it compiles the newest release; run it with -baseline")
	}
	const folder = "examples/artifactstate"
	released, current := baseline.Released(t).Build(t, folder, firstVersion), baseline.Working(t).Build(t, folder, nextVersion)

	onEachStore(t, func(t *testing.T, p places) {
		f := &five{places: p, binary: released, more: patientEndpoints}
		f.startAll(t)
		f.requireVersion(t, firstVersion)
		w := drive(t, p, patientLoad)
		w.awaitSpread(t, time.Time{}, f.listen[:3]...)
		schema := schemaOf(t, p.data)

		for _, to := range []struct{ path, version string }{{current, nextVersion}, {released, firstVersion}} {
			f.update(t, w, to.path, to.version)
			w.awaitSpread(t, time.Now(), f.listen[:3]...)
		}
		r := w.verdict(t)
		report(t, "baseline", r)
		w.requireNoFailure(t, r)

		expanded := schemaOf(t, p.data)
		require.Subset(t, expanded, schema, "a migration may only add to the release's schema")
		t.Logf("added to the schema: %v", slices.DeleteFunc(expanded, func(item string) bool { return slices.Contains(schema, item) }))

		// A new cluster has nothing in memory, so it answers from what both releases have stored.
		for _, n := range f.nodes {
			n.Kill()
		}
		f.binary = current
		f.startAll(t)
		w.readBack(t, r)
	})
}

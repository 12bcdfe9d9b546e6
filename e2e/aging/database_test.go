package aging

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
)

// database is a private PostgreSQL server that counts the pages of each statement. Autovacuum is
// off, so that dead rows disappear only when a test says so.
type database struct {
	t      *testing.T
	server *pgtest.Server
	db     *sql.DB
}

func startDatabase(t *testing.T) *database {
	server, err := pgtest.Start(pgtest.Options{Settings: []string{"shared_preload_libraries=pg_stat_statements", "autovacuum=off"}})
	require.NoError(t, err)
	t.Cleanup(server.Stop)
	db, err := sql.Open("pgx", server.URL("postgres"))
	require.NoError(t, err)
	db.SetMaxIdleConns(0) // an idle connection wouldn't survive a restart of the server
	t.Cleanup(func() { assert.NoError(t, db.Close()) })
	d := &database{t, server, db}
	// The service has its own user, so that the statistics can distinguish its statements from the test's.
	d.exec("CREATE EXTENSION pg_stat_statements; CREATE ROLE park LOGIN; GRANT CREATE ON DATABASE postgres TO park; GRANT CREATE ON SCHEMA public TO park")
	return d
}

func (d *database) exec(statement string, args ...any) {
	d.t.Helper()
	_, err := d.db.Exec(statement, args...)
	require.NoError(d.t, err)
}

func (d *database) number(query string, args ...any) (n int) {
	d.t.Helper()
	require.NoError(d.t, d.db.QueryRow(query, args...).Scan(&n))
	return n
}

// startNode starts a cluster of one node.
func (d *database) startNode() *node {
	url, log := strings.Replace(d.server.URL("postgres"), "postgres@", "park@", 1), zerolog.Nop()
	settings := troupe.Settings{Store: troupe.StoreSettings{URL: url, Owner: "park"}}
	settings.Cluster.Listen, settings.Management.Listen, settings.HTTP.Listen = "127.0.0.1:0", troupe.None, troupe.None
	settings.System.Logger = &log
	n := &node{}
	options := troupe.Options{Settings: &settings, Loaded: true, Drivers: []persistence.Driver{postgres.Driver{}}}
	_, err := troupe.Start(context.Background(), "park", options, n.setup)
	require.NoError(d.t, err)
	d.t.Cleanup(func() { assert.NoError(d.t, n.Stop(context.Background())) })
	await(d.t, n.Ready)
	return n
}

// awaitDeleted waits until the given number of tickets, and as many payments, have been deleted.
func (d *database) awaitDeleted(tickets int) {
	await(d.t, func() error {
		deleted := d.number("SELECT count(*) FROM troupe.deletion WHERE kind IN ('ticket', 'saga-payment')")
		if reminders := d.number("SELECT count(*) FROM troupe.reminder WHERE entity NOT LIKE 'later%'"); deleted < 2*tickets || reminders > 0 {
			return fmt.Errorf("%d of %d tickets and payments are deleted, and %d reminders are left", deleted, 2*tickets, reminders)
		}
		return nil
	})
}

// awaitSweep waits until the records of postponed erasures are gone. An erasure is postponed whenever the
// projection is behind, and its record stays until the node's next sweep.
func (d *database) awaitSweep() {
	await(d.t, func() error {
		if records := d.number("SELECT count(*) FROM troupe.event WHERE kind = 'troupe.erasures'"); records > 0 {
			return fmt.Errorf("%d records of postponed erasures are left", records)
		}
		return nil
	})
}

// usage is the work that the server has done for one statement.
type usage struct{ calls, pages int }

func (u usage) pagesPerCall() int { return u.pages / max(u.calls, 1) }

// usages maps the text of each statement to its usage.
type usages map[string]usage

// measure returns the usage of the service's statements during work. Each row of an INSERT counts as
// a call, because it depends on timing how many writes share the statement.
func (d *database) measure(work func()) usages {
	d.exec("SELECT pg_stat_statements_reset()")
	work()
	rows, err := d.db.Query(`SELECT regexp_replace(query, '\s+', ' ', 'g'),
		sum(CASE WHEN query LIKE 'INSERT%' THEN greatest(calls, rows) ELSE calls END)::int, sum(shared_blks_hit + shared_blks_read)::int
		FROM pg_stat_statements WHERE userid = 'park'::regrole GROUP BY 1`)
	require.NoError(d.t, err)
	defer rows.Close()
	all := usages{}
	for rows.Next() {
		var text string
		var u usage
		require.NoError(d.t, rows.Scan(&text, &u.calls, &u.pages))
		all[text] = u
	}
	require.NoError(d.t, rows.Err())
	require.NotEmpty(d.t, all)
	return all
}

// take removes the statements that contain part, and returns their combined usage.
func (all usages) take(part string) (sum usage) {
	for text, u := range all {
		if strings.Contains(text, part) {
			sum = usage{sum.calls + u.calls, sum.pages + u.pages}
			delete(all, text)
		}
	}
	return sum
}

// assertLevelPages checks that no statement visits many more pages for each call in the old service.
// The number of rows in a call varies with timing, and a larger index is a level deeper, so a
// statement may visit twice as many pages, and slack more.
func assertLevelPages(t *testing.T, young, old usages, slack int) {
	t.Helper()
	for _, text := range slices.Sorted(maps.Keys(old)) {
		before, now := young[text].pagesPerCall(), old[text].pagesPerCall()
		// The text of an update of reminders depends on the size of its batch, so the young service may
		// not have run it. Such a statement may visit ten pages for each operation of the sample.
		allowed := before + slack
		if young[text].calls == 0 {
			allowed = 10 * sample
		}
		if now > 10 {
			assertLevel(t, fmt.Sprintf("pages for %.100s", text), before, now, allowed)
		}
	}
}

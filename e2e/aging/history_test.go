package aging

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/saga"
)

// sample is the number of operations in a measurement.
const sample = 32

// rowsLeft is the number of rows, by table, that remain after a ticket and its payment were deleted.
// docs/operate/databases.md explains why they are needed.
var rowsLeft = map[string]int{"head": 2, "event": 4, "deletion": 2, "snapshot": 0, "reminder": 0, "lease": 0, "projection": 0, "writer": 0}

func TestDeletedEntitiesCostNoWork(t *testing.T) {
	tickets := size(t, 300, 5000)
	d := startDatabase(t)
	n, parked := d.startNode(), 0
	park := func(count, callers int) {
		n.park(t, parked, parked+count, callers)
		parked += count
		d.awaitDeleted(parked)
	}
	measure := func(total int) (rows map[string]int, work usages, listPages int) {
		park(total-parked, 32)
		d.awaitSweep() // otherwise the sweep of all those records might count as work for the sample
		d.exec("VACUUM ANALYZE")
		work = d.measure(func() { park(sample, 1) })
		list := func() {
			page, err := n.payments.List(t.Context(), saga.Query{})
			require.NoError(t, err)
			assert.Equal(t, saga.Page{}, page, "all payments are deleted")
		}
		list() // the first scan of an index also visits the rows that were deleted since the vacuum
		listed := d.measure(list)
		ids := listed.take("ORDER BY id LIMIT")
		require.Equal(t, 1, ids.calls)
		listPages = ids.pages + listed.take("SELECT h.highest").pages // the second statement replays a saga
		rows = map[string]int{}
		for table := range rowsLeft {
			rows[table] = d.number("SELECT count(*) FROM troupe." + table)
		}
		// The list of running sagas keeps up to 1,000 events for each shard, which takes longer to reach.
		assert.Less(t, d.number("SELECT max(n) FROM (SELECT count(*) AS n FROM troupe.event GROUP BY id) events"), 1100, "events of one id")
		rows["event"] -= d.number("SELECT count(*) FROM troupe.event WHERE kind = 'troupe-entities'")
		return rows, work, listPages
	}
	youngRows, youngWork, youngList := measure(tickets)
	oldRows, oldWork, oldList := measure(age * tickets)

	for table, left := range rowsLeft {
		// The slack is for the runtime's own records, which are compacted from time to time.
		assertLevel(t, "rows of the table "+table, youngRows[table], oldRows[table], left*(age-1)*tickets+tickets)
	}
	assertLevelPages(t, youngWork, oldWork, 30)
	assertLevel(t, "pages for a list of sagas", youngList, oldList, 20)
}

// holdSnapshot keeps a snapshot open until the test ends, as pg_dump does while it runs.
func (d *database) holdSnapshot() {
	tx, err := d.db.BeginTx(d.t.Context(), &sql.TxOptions{Isolation: sql.LevelRepeatableRead})
	require.NoError(d.t, err)
	_, err = tx.Exec("SELECT FROM troupe.journal")
	require.NoError(d.t, err)
}

func TestABackupDoesntSlowDownWrites(t *testing.T) {
	writes := size(t, 1200, 5000)
	for name, c := range map[string]struct {
		entity func(n *node) func()
		writes int
		// deleteEvery is the number of writes between two deletions. Each deletion leaves an old version of the
		// entity's head row, and the server visits one more page for about every 70 versions.
		deleteEvery int
	}{
		"a durable state":         {func(n *node) func() { return func() { call(t, n.gates.Ref("busy"), count{}) } }, writes, 16},
		"an event-sourced entity": {func(n *node) func() { return func() { call(t, n.sensors.Ref("busy"), count{}) } }, writes / 4, snapshotEvery},
	} {
		t.Run(name, func(t *testing.T) {
			d := startDatabase(t)
			write := c.entity(d.startNode())
			d.holdSnapshot()
			measure := func(before int) usages {
				for range before {
					write()
				}
				d.exec("VACUUM ANALYZE")
				return d.measure(func() {
					for range sample {
						write()
					}
				})
			}
			young, old := measure(c.writes), measure((age-1)*c.writes)
			deletions := age * c.writes / c.deleteEvery
			if c.deleteEvery == snapshotEvery {
				// Readers need the record of an entity's newest deleted event under the entity's id, so it
				// is updated in place, and each update visits the earlier ones.
				const statement = "DELETE FROM troupe.event"
				assertLevel(t, "pages for a deletion of events", young.take(statement).pagesPerCall(), old.take(statement).pagesPerCall(), deletions+30)
			}
			assertLevelPages(t, young, old, 30+deletions/50)
		})
	}
}

func TestABackupDoesntSlowDownReminders(t *testing.T) {
	delivered := size(t, 10_000, 50_000)
	d := startDatabase(t)
	n, parked := d.startNode(), 0
	d.holdSnapshot()
	const insertSQL = `INSERT INTO troupe.reminder SELECT 'ticket', '%s' || i, 'lapse', i %% 1024, '1', 0, '', NULL, %d, %[2]d + i, 0
		FROM generate_series(1, %d) i;`
	// Keep some pending reminders in the table. If it were empty, the planner couldn't tell which index is better.
	d.exec(fmt.Sprintf(insertSQL, "later", time.Now().AddDate(1, 0, 0).UnixNano(), 20))
	measure := func(dead int) usages {
		// These rows stand for delivered reminders. They are deleted before a worker can see them.
		d.exec(fmt.Sprintf(insertSQL, "earlier", time.Now().Add(-time.Hour).UnixNano(), dead) + "DELETE FROM troupe.reminder WHERE entity LIKE 'earlier%'")
		d.exec("VACUUM ANALYZE")
		began := time.Now()
		all := d.measure(func() {
			n.park(t, parked, parked+sample, 1)
			parked += sample
			d.awaitDeleted(parked)
		})
		// Each of the eight workers for tickets and for payments polls about every ten seconds, and
		// so does the count of parked sagas. A poll begins at the earliest time, and visits dead rows.
		polls := all.take("AND slice BETWEEN $2 AND $3 ORDER BY at_ns").calls
		assert.LessOrEqual(t, polls, (2*8+1)*(1+int(time.Since(began)/(9*time.Second))), "reads without a lower bound")
		return all
	}
	assertLevelPages(t, measure(delivered), measure((age-1)*delivered), 30)
}

func TestAVacuumAfterARestartDoesntStopWrites(t *testing.T) {
	size(t, 0, 0)
	d := startDatabase(t)
	n := d.startNode()
	call(t, n.gates.Ref("first"), count{})
	require.NoError(t, n.Stop(t.Context()))
	d.exec("INSERT INTO troupe.head SELECT 'gate/' || i, 0, 0, fence FROM troupe.head, generate_series(1, 100000) i WHERE id = 'gate/first'")
	require.NoError(t, d.server.Shutdown())
	require.NoError(t, d.server.Run())

	// These settings make the vacuum pause after each page, so that it outlasts the test.
	d.exec("ALTER ROLE postgres SET vacuum_cost_delay = 100; ALTER ROLE postgres SET vacuum_cost_limit = 1")
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		_, err := d.db.ExecContext(ctx, "VACUUM troupe.head")
		ended <- err
	}()
	defer func() { cancel(); <-ended }()
	vacuuming := func() error {
		if d.number("SELECT count(*) FROM pg_stat_progress_vacuum") == 0 {
			return errors.New("no vacuum runs")
		}
		return nil
	}
	await(t, vacuuming)
	call(t, d.startNode().gates.Ref("second"), count{})
	require.NoError(t, vacuuming(), "the write must not have waited for the end of the vacuum")
}

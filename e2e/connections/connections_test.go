// Package connections measures how many busy nodes one PostgreSQL server can support. The nodes share
// the test's process, and reach each other through an in-memory network.
package connections

import (
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/e2e/internal/account"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/management/doctor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/testkit/memnet"
)

var (
	duration = flag.Duration("connections", 0, "how long the nodes are busy; 0 skips the tests")
	logLevel = flag.String("connections.log", "fatal", "lowest level that the nodes log")
)

const (
	budget   = 4
	entities = 2000
	joining  = 10 // number of nodes that join at a time
	// Each node has this many callers of each kind.
	commanders, queriers, schedulers = 8, 4, 1
	// poolerSize exceeds the connections that the application's queries can occupy, which are one for each node.
	poolerSize = 80
)

func TestTwentyNodesStayWithinTheirConnectionBudgetOnADefaultServer(t *testing.T) {
	s := startServer(t)
	s.requireCarries(t, s.url, 20, 20*budget)
}

func TestFiftyNodesShareTheConnectionsOfOnePooler(t *testing.T) {
	s := startServer(t)
	s.requireCarries(t, pgtest.StartPoolerOfSize(t, s.url, poolerSize).URL(), 50, poolerSize)
}

func TestTheDoctorWarnsBeforeTheServerIsFull(t *testing.T) {
	s := startServer(t)
	n := startCluster(t, s.url, 1)[0]
	warns := func() bool {
		return slices.ContainsFunc(doctor.Examine(n.Cluster()), func(f doctor.Finding) bool { return f.Rule == "database-connections" })
	}
	var others []*pgx.Conn
	for range 85 {
		conn, err := pgx.Connect(t.Context(), s.url)
		require.NoError(t, err)
		others = append(others, conn)
	}
	require.Eventually(t, warns, time.Minute, 100*time.Millisecond)
	for _, conn := range others {
		require.NoError(t, conn.Close(t.Context()))
	}
	require.Eventually(t, func() bool { return !warns() }, time.Minute, 100*time.Millisecond)
}

// server commits durably, and has PostgreSQL's default of 100 connections.
type server struct {
	*pgtest.Server
	url   string // connects as an unprivileged user
	admin *pgx.Conn
}

func startServer(t *testing.T) server {
	if *duration == 0 {
		t.Skip("it takes minutes; run it with -connections 20s")
	}
	s, err := pgtest.Start(pgtest.Options{Durable: true, Settings: []string{"max_connections=100"}})
	require.NoError(t, err)
	t.Cleanup(s.Stop)
	admin, err := pgx.Connect(t.Context(), s.URL("postgres"))
	require.NoError(t, err)
	t.Cleanup(func() { _ = admin.Close(context.Background()) })
	_, err = admin.Exec(t.Context(), `CREATE ROLE shop LOGIN; GRANT CREATE ON DATABASE postgres TO shop;
		CREATE TABLE added (events int); ALTER TABLE added OWNER TO shop`)
	require.NoError(t, err)
	return server{s, strings.Replace(s.URL("postgres"), "postgres@", "shop@", 1), admin}
}

// requireCarries keeps size nodes busy. It checks that no call fails, and that the server never has
// more than the given number of connections.
func (s server) requireCarries(t *testing.T, url string, size, connections int) {
	ctx, nodes := t.Context(), startCluster(t, url, size)
	placeShards(t, nodes)
	var commands, queries, reminders calls
	var callers sync.WaitGroup
	end := time.Now().Add(*duration)
	for _, n := range nodes {
		commands.repeat(&callers, commanders, end, func() error {
			_, err := actor.Ask(ctx, n.accounts.Ref(fmt.Sprint(rand.N(entities))), account.Write{})
			return err
		})
		queries.repeat(&callers, queriers, end, func() error {
			_, err := n.Backend().DB.ExecContext(ctx, "SELECT pg_sleep(0.05)")
			return err
		})
		reminders.repeat(&callers, schedulers, end, func() error {
			time.Sleep(100 * time.Millisecond)
			return n.reminders.Set(ctx, reminder.Reminder{Entity: fmt.Sprint(rand.N(entities)), Name: "later", At: end.Add(time.Hour)})
		})
	}
	peak := 0
	for ; time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		peak = max(peak, s.count(t, "SELECT count(*) FROM pg_stat_activity WHERE usename = 'shop' AND backend_type = 'client backend'"))
	}
	callers.Wait()
	t.Logf("%d nodes, at most %d connections; commands: %v; queries: %v; reminders: %v", size, peak, &commands, &queries, &reminders)
	assert.NoError(t, errors.Join(commands.first, queries.first, reminders.first))
	assert.LessOrEqual(t, peak, connections)
	for _, n := range nodes {
		assert.NoError(t, n.Ready())
	}
	log, err := os.ReadFile(filepath.Join(s.Dir(), "server.log"))
	require.NoError(t, err)
	assert.NotRegexp(t, "too many clients|remaining connection slots", string(log))
	stored := s.count(t, "SELECT count(*) FROM troupe.event")
	assert.Equal(t, len(commands.took), stored)
	for limit := time.Now().Add(2 * time.Minute); s.count(t, "SELECT coalesce(sum(events), 0) FROM added") != stored; time.Sleep(100 * time.Millisecond) {
		require.True(t, time.Now().Before(limit), "the projection doesn't catch up")
	}
}

// placeShards sends a read from each node to each shard, so that the shards are placed without any write.
func placeShards(t *testing.T, nodes []*node) {
	ids := map[int]string{}
	for id := range entities {
		ids[nodes[0].accounts.ShardOf(fmt.Sprint(id))] = fmt.Sprint(id)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for _, n := range nodes {
		var asks sync.WaitGroup
		for _, id := range ids {
			asks.Go(func() {
				_, err := actor.Ask(ctx, n.accounts.Ref(id), account.Read{})
				assert.NoError(t, err)
			})
		}
		asks.Wait()
	}
}

func (s server) count(t *testing.T, query string) (n int) {
	require.NoError(t, s.admin.QueryRow(t.Context(), query).Scan(&n))
	return n
}

// calls collects the results of one kind of call.
type calls struct {
	mu     sync.Mutex
	took   []time.Duration // durations of the successful calls
	failed int
	first  error
}

// repeat starts callers, each of which calls again as soon as its last call has returned.
func (c *calls) repeat(callers *sync.WaitGroup, count int, end time.Time, call func() error) {
	for range count {
		callers.Go(func() {
			for began := time.Now(); began.Before(end); began = time.Now() {
				err := call()
				c.add(time.Since(began), err)
			}
		})
	}
}

func (c *calls) add(took time.Duration, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		c.took = append(c.took, took)
		return
	}
	if c.failed == 0 {
		c.first = err
	}
	c.failed++
}

func (c *calls) String() string {
	if len(c.took) == 0 {
		return fmt.Sprintf("all %d failed", c.failed)
	}
	slices.Sort(c.took)
	return fmt.Sprintf("%.0f/s, p99 %v, %d failed", float64(len(c.took))/duration.Seconds(), c.took[len(c.took)*99/100].Round(time.Millisecond), c.failed)
}

// node runs accounts, their reminders, and a projection of their events into a table.
type node struct {
	*troupe.Node
	accounts  *troupe.Entities[account.Command]
	reminders *reminder.Service[account.Command]
}

func (n *node) setup() (err error) {
	if err := n.Register(account.Register); err != nil {
		return err
	}
	due := func(reminder.Delivery) account.Command { return account.Read{} } // no reminder is due during the test
	if n.reminders, err = troupe.Reminders(n.Node, "account", due); err != nil {
		return err
	}
	if n.accounts, err = troupe.EventSourced(n.Node, "account", account.Account{}); err != nil {
		return err
	}
	_, err = troupe.SQLProjection(n.Node, "added", n.accounts, func(ctx context.Context, tx *sql.Tx, events []projection.Event) error {
		_, err := tx.ExecContext(ctx, "INSERT INTO added VALUES ($1)", len(events))
		return err
	})
	return err
}

// startCluster returns nodes that are Up and ready. They stop when the test ends.
func startCluster(t *testing.T, url string, size int) []*node {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	var up atomic.Int64
	nodes, network := make([]*node, size), memnet.New()
	address := func(i int) string { return fmt.Sprintf("node%d:2551", i) }
	start := func(i int, args ...string) {
		args = append(args, "-data", url, "-data-connections", fmt.Sprint(budget), "-listen", address(i), "-management", "none", "-log", *logLevel)
		settings := &troupe.Settings{Store: troupe.StoreSettings{Owner: "test"}}
		settings.Cluster.Heartbeat.AcceptablePause = 30 * time.Second // all nodes compete for the same processors
		settings.Cluster.Remote.Transport = network.Node(address(i))
		o := troupe.Options{Drivers: []persistence.Driver{postgres.Driver{}}, Settings: settings, Args: args}
		running.Go(func() {
			err := troupe.Run(t.Context(), "test", o, func(n *troupe.Node) error {
				nodes[i] = &node{Node: n}
				return errors.Join(nodes[i].setup(), n.OnUp(func(context.Context) error { up.Add(1); return nil }))
			})
			if t.Context().Err() == nil {
				t.Errorf("node %d has ended: %v", i, err)
			}
		})
	}
	awaitUp := func(count int) {
		require.Eventually(t, func() bool {
			return t.Failed() || int(up.Load()) == count && !slices.ContainsFunc(nodes[:count], func(n *node) bool { return n.Ready() != nil })
		}, 3*time.Minute, 100*time.Millisecond)
		require.False(t, t.Failed())
	}
	start(0)
	awaitUp(1)
	for i := 1; i < size; i++ {
		start(i, "-seeds", address(0))
		if count := i + 1; count%joining == 0 || count == size {
			awaitUp(count)
		}
	}
	return nodes
}

package sqlstore_test

import (
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/e2e/sqlstore"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/sqlite"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/shardingtest"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Tests{M: m}.Run()) }

type Cart struct {
	Note    string
	Items   map[string]int64
	Picture []byte
	Changed time.Time
}

// newCart returns the states for the conformance kit, with values that a database may refuse or round.
func newCart(n int) *Cart {
	return &Cart{
		Note:    fmt.Sprint("é \"<'\\\x00 ", n),
		Items:   map[string]int64{fmt.Sprint("item ", n): 1<<62 + int64(n)},
		Picture: []byte{0, 0xff, byte(n)},
		Changed: time.Unix(1_800_000_000, int64(n)),
	}
}

// Add adds to a counter. Adding 0 deletes the counter.
type Add struct {
	actor.MessageOf[Add]
	actor.Returns[int]
	Amount int
}

type counter struct{ total int }

func (c *counter) WarmState() handoff.State { return handoff.Of(&c.total) }

func (c *counter) Receive(ctx *actor.Context, m Add) {
	c.total += m.Amount
	if m.Amount == 0 {
		sharding.Delete(ctx)
	}
	actor.Reply(ctx, m, c.total)
}

// startNode starts a cluster of one node on the database at url.
func startNode(t *testing.T, url string, setup func(*troupe.Node) error) *troupe.Node {
	s := &troupe.Settings{Store: troupe.StoreSettings{URL: url, Owner: troupe.None}}
	s.Cluster.Listen, s.System.Logger = "127.0.0.1:0", new(zerolog.Nop())
	s.Management.Listen, s.HTTP.Listen = troupe.None, troupe.None
	options := troupe.Options{Drivers: []persistence.Driver{sqlite.Driver{}, postgres.Driver{}}, Settings: s, Loaded: true}
	n, err := troupe.Start(t.Context(), "stores", options, setup)
	require.NoError(t, err)
	t.Cleanup(func() { _ = n.Stop(context.Background()) })
	return n
}

func inEachDatabase(t *testing.T, test func(t *testing.T, url string)) {
	t.Run("SQLite", func(t *testing.T) { test(t, filepath.Join(t.TempDir(), "stores.db")) })
	t.Run("PostgreSQL", func(t *testing.T) { test(t, pgtest.Database(t)) })
}

// createTable returns the node's own pool, with the limit that the guide recommends.
func createTable(t *testing.T, n *troupe.Node) *sql.DB {
	db, err := n.DB()
	require.NoError(t, err)
	if (sqlite.Driver{}).Accepts(n.Settings().Store.URL) {
		db.SetMaxOpenConns(1)
	}
	_, err = db.ExecContext(t.Context(), sqlstore.Schema)
	require.NoError(t, err)
	return db
}

func TestTableConforms(t *testing.T) {
	inEachDatabase(t, func(t *testing.T, url string) {
		db := createTable(t, startNode(t, url, func(*troupe.Node) error { return nil }))
		// All checks share the table, and use the same ids, so they also show that entity types are kept apart.
		open := func(testing.TB) sharding.StateStore[Cart] { return sqlstore.Table[Cart]{DB: db, Type: rand.Text()} }
		shardingtest.StateStore(t, open, newCart)
	})
}

// Each request goes to a new node.
func TestCountersSurviveRestarts(t *testing.T) {
	inEachDatabase(t, func(t *testing.T, url string) {
		for _, step := range []struct{ amount, total int }{{5, 5}, {2, 7}, {0, 0}, {1, 1}} {
			var counters *troupe.Entities[Add]
			n := startNode(t, url, func(n *troupe.Node) (err error) {
				troupe.MustSucceed(n.Register(troupe.Named[Add]("stores.Add.v1")))
				newCounter := func(*troupe.Entity) actor.Receiver[Add] { return &counter{} }
				table := sqlstore.Table[int]{DB: createTable(t, n), Type: "counter"}
				counters, err = troupe.Sharded(n, "counter", newCounter, sharding.Config[Add]{Save: sharding.In(table)})
				return err
			})
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			total, err := actor.Call(ctx, counters.Ref("ada"), Add{Amount: step.amount})
			cancel()
			require.NoError(t, err)
			require.Equal(t, step.total, total)
			require.NoError(t, n.Stop(t.Context()))
		}
	})
}

package nodes

import (
	"context"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/system"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/reminder"
)

// Postgres starts a server that commits durably, and returns the URL of a database. Without
// PostgreSQL, it skips the benchmark.
func Postgres(b *testing.B) string {
	server, err := pgtest.Start(pgtest.Options{Durable: true})
	if err != nil {
		b.Skip("it needs PostgreSQL: ", err)
	}
	b.Cleanup(server.Stop)
	return server.URL("postgres")
}

// Start starts a PostgreSQL server and a cluster of count nodes in this process, and waits until
// all are Up. The nodes share one database, but each opens it separately. Everything is stopped
// when the benchmark ends.
func Start(b *testing.B, count int, setup func(*troupe.Node) error) (all []*troupe.Node) {
	url := Postgres(b)
	for range count {
		store, err := postgres.Open(b.Context(), url, postgres.Config{})
		check(b, err)
		b.Cleanup(func() { check(b, store.Close()) })
		tables, err := postgres.Driver{}.OpenDB(persistence.Location{URL: url})
		check(b, err)
		b.Cleanup(func() { check(b, tables.Close()) })
		sys, err := system.New(actor.Config{}, zerolog.ErrorLevel)
		check(b, err)
		b.Cleanup(func() { check(b, sys.Stop(context.Background())) })
		cl, err := cluster.Open(sys, cluster.Config{Listen: "127.0.0.1:0", JoinLater: true})
		check(b, err)
		n, err := troupe.Attach(cl, troupe.Backend{Store: store, Reminders: &reminder.SQL{DB: tables, Journal: store}}, troupe.Settings{}, setup)
		check(b, err)
		all = append(all, n)
		check(b, cl.JoinSeeds(all[0].Cluster().Self().Addr))
		check(b, sys.Wait(b.Context(), cl.Up()))
	}
	return all
}

func check(b testing.TB, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

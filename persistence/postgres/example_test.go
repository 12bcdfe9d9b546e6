package postgres_test

import (
	"context"
	"fmt"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
)

// This example opens a journal in PostgreSQL, which all nodes of a cluster can share, and appends
// an event.
func Example() {
	ctx := context.Background()
	store, err := postgres.Open(ctx, os.Getenv("DATABASE_URL"), postgres.Config{Owner: "shop@10.0.0.1:2551"})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer store.Close()

	owner := actor.Epoch{Cluster: 1, Node: 1, Count: 1} // normally provided by sharding
	err = store.Append(ctx, "cart/ada", owner, []persistence.Event{{Seq: 1, Name: "shop.Added.v1", Payload: []byte("apples")}})
	if err != nil {
		fmt.Println(err)
	}
}

// A configuration file can choose PostgreSQL for leases.
func ExampleDatabase() {
	var s config.Config
	err := config.Load("shop.yaml", &s, config.As("postgres", postgres.Database.Leases))
	if err != nil {
		fmt.Println(err)
	}
}

// A service fetches a short-lived password for each connection.
func ExampleDriver() {
	connection, err := pgxpool.ParseConfig(os.Getenv("DATABASE_URL"))
	if err != nil {
		fmt.Println(err)
		return
	}
	connection.BeforeConnect = func(_ context.Context, c *pgx.ConnConfig) error {
		token, err := os.ReadFile("/run/secrets/database-token")
		c.Password = string(token)
		return err
	}
	driver := postgres.Driver{PoolConfig: connection, ConnectionsMax: 8}
	troupe.Main("shop", troupe.Options{Drivers: []persistence.Driver{driver}}, func(*troupe.Node) error { return nil })
}

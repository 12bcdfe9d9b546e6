package postgres

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/troupe-go/troupe/persistence"
)

// Driver is the [persistence.Driver] for PostgreSQL. It accepts URLs that begin with postgres:// or
// postgresql://, and connection strings with the keyword host or dbname. Its *sql.DB connects as the
// journal does: it follows a failover, rereads credentials, and works behind a pooler.
type Driver struct {
	// Config configures the stores that the driver opens.
	Config Config
	// Connections is the most connections of the *sql.DB. Default 8. With more, more queries run
	// in parallel; with fewer, they queue.
	Connections int
}

// Accepts implements [persistence.Driver].
func (Driver) Accepts(url string) bool {
	if scheme, _, found := strings.Cut(url, "://"); found {
		return scheme == "postgres" || scheme == "postgresql"
	}
	return strings.Contains(url, "host=") || strings.Contains(url, "dbname=")
}

func (d Driver) config(at persistence.Location) Config {
	cfg := d.Config
	cfg.Schema, cfg.Owner, cfg.TakeOverFrom = cmp.Or(at.Schema, cfg.Schema), cmp.Or(at.Owner, cfg.Owner), cmp.Or(at.TakeOverFrom, cfg.TakeOverFrom)
	if at.OnChange != nil {
		cfg.OnChange = at.OnChange
	}
	return cfg
}

// OpenStore implements [persistence.Driver].
func (d Driver) OpenStore(ctx context.Context, at persistence.Location) (persistence.DurableStore, error) {
	store, err := Open(ctx, at.URL, d.config(at))
	if err != nil {
		return nil, err
	}
	return store, nil
}

// OpenDB implements [persistence.Driver].
func (d Driver) OpenDB(at persistence.Location) (*sql.DB, error) {
	if d.Connections < 0 || d.Connections > 1024 {
		return nil, fmt.Errorf("%w: Connections is %d; choose 1 to 1024, or 0 for the default", persistence.ErrInvalid, d.Connections)
	}
	return d.openDB(at, cmp.Or(d.Connections, 8), 0)
}

const runtimeConnections = 4

// OpenRuntimeDB returns a second pool for the database of [Driver.OpenDB]. A node uses it for reminders and the
// progress of projections, so that the application's queries can't take their connections.
func (d Driver) OpenRuntimeDB(at persistence.Location) (*sql.DB, error) {
	return d.openDB(at, runtimeConnections, 1)
}

// openDB returns a pool that keeps some of its connections while it is idle.
func (d Driver) openDB(at persistence.Location, most, kept int) (*sql.DB, error) {
	connections, err := pool(at.URL, d.config(at), most)
	if err != nil {
		return nil, err
	}
	cfg, connector := d.config(at), markingConnector{stdlib.GetPoolConnector(connections)}
	db := sql.OpenDB(poolConnector{connector, connections, cfg, startTrimming(cfg, kept, connections)})
	db.SetMaxIdleConns(0) // idle connections go back to the pool, which checks them
	return db, nil
}

// poolConnector waits while the server is full, and makes sql.DB.Close close the pool.
type poolConnector struct {
	driver.Connector
	pool         *pgxpool.Pool
	cfg          Config
	stopTrimming func()
}

func (c poolConnector) Connect(ctx context.Context) (conn driver.Conn, err error) {
	err = whileFull(ctx, c.pool, c.cfg, func(ctx context.Context) (err error) {
		conn, err = c.Connector.Connect(ctx)
		return err
	})
	return conn, err
}

func (c poolConnector) Close() error {
	c.stopTrimming()
	c.pool.Close()
	return nil
}

package postgres

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/troupe-go/troupe/persistence"
)

// Driver is the [persistence.Driver] for PostgreSQL. It accepts URLs that begin with postgres:// or
// postgresql://, and connection strings with the keyword host or dbname. Its *sql.DB connects as
// the journal does: it follows a failover, rereads credentials, and works behind a pooler. Closing
// the *sql.DB waits [Config.Timeout] for connections in use, and then disconnects them.
type Driver struct {
	// Config configures the stores that the driver opens.
	Config Config
	// Connections is the maximum number of connections of the application's *sql.DB. Default 8.
	// With more, more queries run in parallel; with fewer, they queue.
	Connections int
	// ConnectionsMax limits the total number of connections of a node: those of its store and of
	// both *sql.DB pools. It must be 0 or at least 4. Each pool is assigned a fixed share, which
	// doesn't exceed the pool's own limit (Connections, Config.Writers or Config.Readers). Default
	// 0: only those limits apply, which permit 21 connections.
	ConnectionsMax int
	// PoolConfig is a pgx configuration to use instead of a URL, for example to add a tracer or
	// hooks. All connections are opened from it, as by [OpenConfig]. Default nil: none.
	PoolConfig *pgxpool.Config
	// Pool is an existing pgx pool to use instead of a URL. The *sql.DB of [Driver.OpenDB] uses
	// this pool, which doesn't count towards ConnectionsMax. Troupe opens its other connections
	// separately, from the pool's configuration, so that the application's queries can't use them
	// up. The driver never closes the pool, but may close its idle connections while the server is
	// at its connection limit. Set the pool's PingTimeout, or a query may wait for many minutes on an
	// idle connection to a server that has lost power. Default nil: none.
	Pool *pgxpool.Pool
}

// Accepts implements [persistence.Driver].
func (Driver) Accepts(url string) bool {
	if scheme, _, found := strings.Cut(url, "://"); found {
		return scheme == "postgres" || scheme == "postgresql"
	}
	return strings.Contains(url, "host=") || strings.Contains(url, "dbname=")
}

// DefaultURL returns the URL, without credentials, of the database that PoolConfig or Pool connects
// to, or "" if neither is set. A node uses it if no database URL is configured.
func (d Driver) DefaultURL() string {
	c := d.custom()
	switch {
	case c == nil:
		return ""
	case c.ConnConfig == nil:
		return "postgres://" // the configuration is invalid, which check reports later
	}
	return "postgres://" + net.JoinHostPort(c.ConnConfig.Host, strconv.Itoa(int(c.ConnConfig.Port))) + "/" + c.ConnConfig.Database
}

// custom returns the user-supplied pgx configuration from Pool or PoolConfig, or nil.
func (d Driver) custom() *pgxpool.Config {
	if d.Pool != nil {
		return d.Pool.Config()
	}
	return d.PoolConfig
}

// check returns an error if the driver's fields are invalid or conflict with at.URL.
func (d Driver) check(at persistence.Location) error {
	if d.Connections < 0 || d.Connections > 1024 {
		return fmt.Errorf("%w: Connections is %d; choose 1 to 1024, or 0 for the default", persistence.ErrInvalid, d.Connections)
	}
	custom := d.custom()
	if custom == nil {
		return nil
	}
	if d.Pool != nil && d.PoolConfig != nil {
		return fmt.Errorf("%w: both Pool and PoolConfig are set; set one of them", persistence.ErrInvalid)
	}
	if err := checkCustom(custom); err != nil {
		return err
	}
	if at.URL != "" && at.URL != d.DefaultURL() && at.URL != custom.ConnString() {
		return fmt.Errorf("%w: the URL differs from that of the driver's Pool or PoolConfig; leave the URL empty, or parse the same URL for pgx",
			persistence.ErrInvalid)
	}
	return nil
}

// config returns d.Config with the overrides from the location applied, and with the connection
// limits computed.
func (d Driver) config(at persistence.Location) (Config, error) {
	budget := cmp.Or(at.ConnectionsMax, d.ConnectionsMax)
	if err := cmp.Or(d.check(at), checkBudget(budget)); err != nil {
		return Config{}, err
	}
	cfg := d.Config
	cfg.Schema, cfg.Owner, cfg.TakeOverFrom = cmp.Or(at.Schema, cfg.Schema), cmp.Or(at.Owner, cfg.Owner), cmp.Or(at.TakeOverFrom, cfg.TakeOverFrom)
	cfg.schemaMustExist = at.SchemaMustExist
	if at.OnChange != nil {
		cfg.OnChange = at.OnChange
	}
	if custom := d.custom(); custom != nil {
		cfg.custom = custom.Copy()
	}
	limits := cfg.shares()
	limits.application = cmp.Or(d.Connections, limits.application)
	if d.Pool != nil {
		limits.application = 0
	}
	if budget > 0 {
		limits = limits.within(budget)
	}
	cfg.limits = &limits
	return cfg, nil
}

// OpenStore implements [persistence.Driver].
func (d Driver) OpenStore(ctx context.Context, at persistence.Location) (persistence.DurableStore, error) {
	cfg, err := d.config(at)
	if err != nil {
		return nil, fmt.Errorf("open journal: %w", err)
	}
	store, err := Open(ctx, at.URL, cfg)
	if err != nil {
		return nil, err
	}
	return store, nil
}

// OpenDB implements [persistence.Driver].
func (d Driver) OpenDB(at persistence.Location) (*sql.DB, error) {
	cfg, err := d.config(at)
	switch {
	case err != nil:
		return nil, err
	case d.Pool != nil:
		return borrowDB(at, cfg, d.Pool), nil
	}
	return openDB(at, cfg, applicationPriority, cfg.shares().application, 0)
}

// OpenRuntimeDB returns a second pool for the database of [Driver.OpenDB]. A node uses it for
// reminders and the progress of projections, so that the application's queries can't take their
// connections.
func (d Driver) OpenRuntimeDB(at persistence.Location) (*sql.DB, error) {
	cfg, err := d.config(at)
	if err != nil {
		return nil, err
	}
	return openDB(at, cfg, runtimePriority, cfg.shares().runtime, 1)
}

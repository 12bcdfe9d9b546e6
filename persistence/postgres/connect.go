package postgres

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/troupe-go/troupe/persistence"
)

// poolConfig returns the configuration for a connection pool; the parameter most is its maximum
// size. It starts from cfg.custom, or else from url, and adds the store's hooks to any existing
// ones.
func poolConfig(url string, cfg Config, most int) (*pgxpool.Config, error) {
	base := cfg.custom
	if base == nil {
		var err error
		if base, err = parseURL(url); err != nil {
			return nil, err
		}
	}
	c := base.Copy()
	c.MaxConns = int32(most)
	c.MinConns, c.MinIdleConns = 0, 0
	// The pool pings an idle connection before it hands it out. If the server has lost power, a ping
	// without a limit blocks the caller until TCP gives up, which takes about 15 minutes.
	c.PingTimeout = cmp.Or(c.PingTimeout, cfg.timeout())
	limitConnecting(c.ConnConfig, cfg) // before the pool fills in its own default
	c.BeforeConnect = func(ctx context.Context, conn *pgx.ConnConfig) error {
		if base.BeforeConnect != nil {
			if err := base.BeforeConnect(ctx, conn); err != nil {
				return fmt.Errorf("prepare a connection: %w", err)
			}
		}
		adapt(conn, cfg) // last, because the hook may replace the whole configuration
		return nil
	}
	c.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		defer noteUse(ctx, conn)
		if base.AfterConnect != nil {
			if err := base.AfterConnect(ctx, conn); err != nil {
				return err
			}
		}
		return inspect(ctx, conn, cfg)
	}
	c.ShouldPing = func(ctx context.Context, p pgxpool.ShouldPingParams) bool {
		return shouldPing(ctx, p) || base.ShouldPing != nil && base.ShouldPing(ctx, p)
	}
	c.PrepareConn = func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		noteUse(ctx, conn)
		if demoted(conn) {
			return false, nil
		}
		return prepareAsConfigured(ctx, base, conn)
	}
	return c, nil
}

// parseURL parses url into a pool configuration that rereads the password and certificate files for
// each new connection.
func parseURL(url string) (*pgxpool.Config, error) {
	c, err := pgxpool.ParseConfig(url)
	if err != nil {
		return nil, malformed(err)
	}
	// The host may contain part of the password; keep it out of DNS.
	if host := c.ConnConfig.Host; strings.ContainsAny(host, "@=") && !strings.HasPrefix(host, "/") {
		return nil, fmt.Errorf("%w: connection string: the host has an @ or a =; %s", persistence.ErrInvalid, quotingAdvice)
	}
	variables := driverVariables()
	c.BeforeConnect = func(_ context.Context, conn *pgx.ConnConfig) error {
		// If the PG* variables have changed, parsing the URL again could yield different settings,
		// and even disable TLS.
		if !slices.Equal(variables, driverVariables()) {
			return nil
		}
		return rereadCredentials(url, conn)
	}
	return c, nil
}

// descriptionsDefault is the driver's default for DescriptionCacheCapacity.
const descriptionsDefault = 512

// adapt applies the settings and handlers that the store requires to the configuration of one
// connection. Handlers that the user has set keep working.
func adapt(conn *pgx.ConnConfig, cfg Config) {
	// Prepared statements on the server don't survive a proxy that pools transactions. This mode
	// caches only their types, on the client, and returns rows in the binary format.
	conn.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
	if conn.DescriptionCacheCapacity <= 0 {
		conn.DescriptionCacheCapacity = descriptionsDefault
	}
	if conn.ValidateConnect == nil {
		conn.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	}
	limitConnecting(conn, cfg)
	if conn.OnNotification == nil { // discard notifications, which a pooler may deliver to any client
		conn.OnNotification = func(*pgconn.PgConn, *pgconn.Notification) {}
	}
	onNotice := conn.OnNotice
	conn.OnNotice = func(c *pgconn.PgConn, notice *pgconn.Notice) {
		noteUnconfirmed(c, notice)
		if onNotice != nil {
			onNotice(c, notice)
		}
	}
	conn.Tracer = withBatches(conn.Tracer)
	conn.BuildFrontend = markingFrontend(conn.BuildFrontend)
	params := map[string]string{}
	maps.Copy(params, conn.RuntimeParams) // copy the map, because a user's hook may have set a shared one
	params["application_name"] = cmp.Or(params["application_name"], "troupe")
	conn.RuntimeParams = params
}

// limitConnecting sets conn.ConnectTimeout, which applies to each host, to at most Config.Timeout.
// By default it divides Config.Timeout among the hosts, so that an unresponsive host leaves time to
// try the others.
func limitConnecting(conn *pgx.ConnConfig, cfg Config) {
	conn.ConnectTimeout = min(cmp.Or(conn.ConnectTimeout, cfg.timeout()/time.Duration(countHosts(conn))), cfg.timeout())
}

// countHosts returns how many servers a configuration names. A server may have two entries, with
// and without TLS.
func countHosts(conn *pgx.ConnConfig) int {
	type address struct {
		host string
		port uint16
	}
	hosts := map[address]bool{{conn.Host, conn.Port}: true}
	for _, other := range conn.Fallbacks {
		hosts[address{other.Host, other.Port}] = true
	}
	return len(hosts)
}

// driverVariables returns the PG* environment variables, from which pgx takes the settings that a
// URL omits.
func driverVariables() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool { return !strings.HasPrefix(v, "PG") })
}

// rereadCredentials updates conn with the current contents of the password and certificate files.
// It parses url again, because pgx reads passwords and root certificates only while parsing.
func rereadCredentials(url string, conn *pgx.ConnConfig) error {
	now, err := pgconn.ParseConfig(url)
	if err != nil {
		return fmt.Errorf("read the credentials again: %v", malformed(err))
	}
	// The TLS settings can't be copied alone: the driver keeps the client certificates in
	// unexported fields.
	was := conn.Config
	conn.Config = *now
	conn.RuntimeParams, conn.ConnectTimeout = was.RuntimeParams, was.ConnectTimeout
	return nil
}

// connectLike opens a standalone connection with the settings and hooks of pool. adjust may change
// the settings before the connection is opened.
func connectLike(ctx context.Context, pool *pgxpool.Config, adjust func(*pgx.ConnConfig)) (*pgx.Conn, error) {
	c := pool.Copy()
	if err := c.BeforeConnect(ctx, c.ConnConfig); err != nil {
		return nil, err
	}
	adjust(c.ConnConfig)
	conn, err := pgx.ConnectConfig(ctx, c.ConnConfig)
	if err != nil {
		return nil, err
	}
	if err := c.AfterConnect(ctx, conn); err != nil {
		_ = conn.Close(ctx)
		return nil, err
	}
	return conn, nil
}

// closeLike closes a standalone connection, after calling the BeforeClose hook of pool.
func closeLike(ctx context.Context, pool *pgxpool.Config, conn *pgx.Conn) {
	if pool.BeforeClose != nil {
		pool.BeforeClose(conn)
	}
	_ = conn.Close(ctx)
}

// session holds properties of a database connection. The function inspect determines them once,
// when the connection is opened.
type session struct {
	// pooled is true if the connection leads to a pooler, which may run each transaction on a
	// different server connection.
	pooled   bool
	writable bool            // the server accepted writes when the connection was opened
	tracer   pgx.QueryTracer // the connection's query tracer, or nil
}

const sessionKey = "troupe.session"

func sessionOf(conn *pgx.Conn) session {
	s, _ := conn.PgConn().CustomData()[sessionKey].(session)
	return s
}

// inspectSQL returns true if the connection leads to a pooler. It relies on poolers announcing an
// invented process id ($1) to their clients. On a direct connection, it also acquires a shared
// advisory lock for the session. That lock identifies the connection as a user of the schema $2,
// whatever its application_name is; see holdsSessionLockSQL.
const inspectSQL = `SELECT CASE WHEN pg_backend_pid() = $1::bigint
	THEN pg_advisory_lock_shared(hashtext('troupe'), hashtext($2)) IS NULL ELSE true END`

// holdsSessionLockSQL is a condition on pg_stat_activity, aliased as "a". It is true for sessions
// that hold the advisory lock of inspectSQL, and so are Troupe's connections for the schema $2.
const holdsSessionLockSQL = `a.pid IN (SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND objsubid = 2
	AND classid = hashtext('troupe')::oid AND objid = hashtext($2)::oid)`

// inspect determines whether a new connection is writable and whether it leads to a pooler, and
// stores the result for [sessionOf]. On a direct connection, it also takes the advisory lock that
// shows other processes that the journal is in use.
func inspect(ctx context.Context, conn *pgx.Conn, cfg Config) error {
	ctx, cancel := context.WithTimeout(ctx, cfg.timeout())
	defer cancel()
	s := session{writable: !reportsReadOnly(conn), tracer: conn.Config().Tracer}
	if err := conn.QueryRow(ctx, inspectSQL, pgx.QueryExecModeExec, int64(conn.PgConn().PID()), cfg.schema()).Scan(&s.pooled); err != nil {
		return err
	}
	conn.PgConn().CustomData()[sessionKey] = s
	return nil
}

// reportsReadOnly reports whether default_transaction_read_only is on for conn. It needs no round
// trip, because PostgreSQL 14 and later announce each change of the setting.
func reportsReadOnly(conn *pgx.Conn) bool {
	return conn.PgConn().ParameterStatus("default_transaction_read_only") == "on"
}

// demoted reports whether a switchover has made the server of conn read-only. Such a server refuses
// writes, and its data grows stale.
func demoted(conn *pgx.Conn) bool { return reportsReadOnly(conn) && sessionOf(conn).writable }

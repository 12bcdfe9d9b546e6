package cassandra

import (
	"context"
	"errors"
	"fmt"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
)

// connect opens a session, for which at least one of the URL's hosts must be reachable. It gives up
// when ctx is done.
func connect(ctx context.Context, at location, cfg Config, failures *failures) (*cql.Session, error) {
	cluster := newCluster(at, cfg)
	failures.next, cluster.ConnectObserver = cluster.ConnectObserver, failures
	d := newDialer(at, cfg, cluster, failures)
	if err := secure(cluster, at, d); err != nil {
		d.Disconnect()
		return nil, fmt.Errorf("%w: %w", persistence.ErrInvalid, err)
	}
	db, err := createSession(ctx, *cluster, at.keyspace, cfg.timeout(), failures.explain)
	failures.opened.Store(true)
	if err == nil {
		return db, nil
	}
	defer d.Disconnect()
	if ctx.Err() != nil {
		return nil, fmt.Errorf("connect to %v: %w", at.hosts, ctx.Err())
	}
	return nil, failures.explainOpen(at, err)
}

// newCluster returns the gocql driver's settings, after applying Config.Cluster.
func newCluster(at location, cfg Config) *gocql.ClusterConfig {
	cluster := gocql.NewCluster()
	for _, a := range at.hosts { // the driver resolves the names again when it has lost all servers
		cluster.Hosts = append(cluster.Hosts, a.String())
	}
	cluster.Port = at.hosts[0].port // for a server that reports no port
	cluster.ProtoVersion = 5        // negotiating would connect to the hosts once more
	cluster.ConnectTimeout = cfg.timeout() / 2
	cluster.ReconnectionPolicy = &gocql.ConstantReconnectionPolicy{MaxRetries: 1} // ReconnectInterval repeats the attempt
	cluster.ReconnectInterval = time.Second
	cluster.WriteCoalesceWaitTime = 0                 // an append is a chain of statements, each of which would wait
	cluster.MaxWaitSchemaAgreement = time.Millisecond // the driver would also wait for servers that are down; see prepareSchema
	cluster.Metadata.CacheMode = gocql.KeyspaceOnly   // enough to find the replicas of a partition
	cluster.Logger = gocql.NewLogger(gocql.LogLevelNone)
	if cfg.Cluster != nil {
		cfg.Cluster(cluster)
	}
	return cluster
}

// secure configures the login and TLS in cluster, and checks that their files are readable. It
// keeps an authenticator or dialer that Config.Cluster has set, and returns an error if the
// settings conflict.
func secure(cluster *gocql.ClusterConfig, at location, d *dialer) error {
	ownLogin, ownDialer := cluster.Authenticator != nil || cluster.AuthProvider != nil, cluster.HostDialer != nil || cluster.SslOpts != nil
	switch {
	case ownLogin && at.login.user != "":
		return errors.New("the URL has a user, and Config.Cluster sets an authenticator; remove one")
	case ownDialer && (at.tls.enabled() || d.base != nil):
		return errors.New("the URL or Config.TLS enables TLS, and Config.Cluster sets HostDialer or SslOpts; remove one, or set Dialer")
	case at.tls.off && d.base != nil:
		return errors.New("the URL has tls=false, and Config.TLS is set; remove one")
	}
	if !ownDialer {
		cluster.HostDialer = d
	}
	if at.login.user != "" {
		cluster.AuthProvider = at.login.authenticator
	}
	if _, err := at.login.authenticator(nil); err != nil {
		return err
	}
	return at.tls.checkFiles()
}

// createSession calls cql.Connect, but returns early if ctx is done. The driver can't be cancelled,
// so the attempt then continues in the background and its session is closed.
func createSession(ctx context.Context, cluster gocql.ClusterConfig, keyspace string, timeout time.Duration, why cql.Explainer) (*cql.Session, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	type result struct {
		db  *cql.Session
		err error
	}
	results := make(chan result)
	go func() {
		db, err := cql.Connect(cluster, keyspace, timeout, cql.New(readJournalCQL), why)
		select {
		case results <- result{db, err}:
		case <-ctx.Done():
			if err == nil {
				db.Close()
			}
		}
	}()
	select {
	case r := <-results:
		return r.db, r.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

package discovery_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

// This test measures, so it doesn't run in parallel with the others.
func TestTenNodesStartTogetherAndAnotherJoins(t *testing.T) {
	if !isolated(t) {
		return
	}
	l := newLab(t, ipv4)
	service, hosts := discovering(l.database()), l.addHosts(11)

	began := time.Now()
	l.start(service, hosts[:10]...)
	l.awaitCluster(hosts[:10]...)
	t.Logf("measured: ten nodes on an empty database were one cluster, and ready, after %.2f s", time.Since(began).Seconds())

	began = time.Now()
	l.start(service, hosts[10])
	l.awaitCluster(hosts...)
	t.Logf("measured: a new node was Up for all members, and ready, after %.2f s", time.Since(began).Seconds())
}

func TestAnyNodeMayBeKilledOnPostgreSQL(t *testing.T) {
	killEachNode(t, ipv4, (*lab).database)
}

func TestAnyNodeMayBeKilledOnIPv6Only(t *testing.T) {
	killEachNode(t, ipv6, (*lab).database)
}

func TestAnyNodeMayBeKilledBehindPgBouncer(t *testing.T) {
	killEachNode(t, ipv4, func(l *lab) string {
		pooler := pgtest.StartPoolerOfSize(l.t, l.postgres().URL("postgres"), 5, "listen_addr = 127.0.0.1,"+l.ip)
		return l.fromHosts(pooler.URL()).String()
	})
}

// SQLite has no connection that shows a node's address, so each node takes its only interface.
func TestAnyNodeMayBeKilledOnSQLite(t *testing.T) {
	killEachNode(t, ipv4, func(l *lab) string { return filepath.Join(l.t.TempDir(), "shop.db") })
}

// killEachNode starts three nodes on the store that open returns. It kills and restarts each of them
// in turn, and finally all at once.
func killEachNode(t *testing.T, s subnet, open func(*lab) (data string)) {
	t.Parallel()
	if !isolated(t) {
		return
	}
	l := newLab(t, s)
	service, hosts := discovering(open(l)), l.addHosts(3)
	l.start(service, hosts...)
	l.awaitCluster(hosts...)
	l.during(func(d *deposits) {
		for _, victim := range hosts {
			l.kill(victim)
			l.awaitCluster(without(hosts, victim)...)
			d.awaitAll()
			l.start(service, victim)
			l.awaitCluster(hosts...)
		}

		for _, victim := range hosts {
			l.kill(victim)
		}
		began := time.Now()
		l.start(service, hosts...)
		l.awaitCluster(hosts...)
		t.Logf("after a crash of all nodes, they were one cluster after %.2f s", time.Since(began).Seconds())
	})
}

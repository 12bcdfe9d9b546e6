package discovery_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/drill"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

// The first node and the database's primary run on the same machine, which is lost. With seeds, the
// second node would wait for the first for ever.
func TestTheSecondNodeOutlivesTheFirstAndThePrimary(t *testing.T) {
	t.Parallel()
	if !isolated(t) {
		return
	}
	l := newLab(t, ipv4)
	primary := l.postgres()
	standby := l.synchronousStandby(primary)
	data := l.fromHosts(primary.URL("postgres"))
	data.Host += "," + l.fromHosts(standby.URL("postgres")).Host
	service := discovering(data.String(), "TROUPE_CLUSTER_DOWNING=leaseMajority")
	first, second := l.addHost(), l.addHost()
	l.start(service, first)
	l.awaitCluster(first)
	l.start(service, second)
	l.awaitCluster(first, second)

	l.during(func(d *deposits) {
		require.NoError(t, primary.Kill())
		l.kill(first)
		// Without the lease store, the second node can't know that it is the survivor. Promoting the
		// standby only after it has stopped ensures that it has to form a new cluster.
		require.NotZero(t, second.Wait())
		l.withdraw(second)
		l.start(service, second)

		// These are the steps of a failover in docs/operate/databases.md.
		require.Equal(t, "t", l.sql(standby, "SELECT pg_promote(true, 120)"))
		l.sql(standby, "ALTER SYSTEM SET synchronous_standby_names = ''", "SELECT pg_reload_conf()")
		took := drill.Until(t, patience, "the second node is a cluster", func() error {
			if second.hasEnded() { // restart it, as a supervisor does
				l.start(service, second)
			}
			return second.sees([]*host{second})
		})
		t.Logf("the second node was ready %.2f s after the promotion", took.Seconds())
		l.awaitCluster(second)
		d.awaitAll()

		l.start(service, first)
		l.awaitCluster(first, second)
	})
}

// synchronousStandby starts a server that receives each commit of primary before it is acknowledged.
func (l *lab) synchronousStandby(primary *pgtest.Server) *pgtest.Server {
	standby, err := primary.BaseBackup(onAllInterfaces, "--write-recovery-conf")
	require.NoError(l.t, err)
	l.t.Cleanup(standby.Stop)
	require.NoError(l.t, standby.Run())
	l.sql(primary, "ALTER SYSTEM SET synchronous_standby_names = 'FIRST 1 (*)'", "SELECT pg_reload_conf()")
	drill.Until(l.t, patience, "replication is synchronous", func() error {
		state := l.sql(primary, "SELECT sync_state FROM pg_stat_replication")
		return drill.Unless(state == "sync", state)
	})
	return standby
}

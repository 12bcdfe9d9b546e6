package service_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/lease/leasetest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// using returns an installation on the same network, whose nodes use these leases.
func (i installation) using(leases lease.Store) installation {
	return installation{i.t, &rollDatabase{storeWithLeases: newStoreWithLeases(), Store: leases}, i.net}
}

// requireWaiting lets a minute pass, and requires that n is in no cluster, and gives the reasons in
// its readiness check and in its log.
func requireWaiting(t *testing.T, n loggedNode, reasons ...string) {
	t.Helper()
	time.Sleep(time.Minute)
	require.Empty(t, n.Cluster().State().Members())
	for _, reason := range reasons {
		require.ErrorContains(t, n.Ready(), reason)
		require.NotZero(t, n.logs.Count(testkit.LogPattern{Level: zerolog.WarnLevel, Message: reason}), reason)
	}
}

func TestASecondReplicaStartsWhenTheFirstHasStopped(t *testing.T) {
	t.Setenv("TROUPE_STORE_OWNER", "bank")
	for _, addrs := range [][2]string{{"127.0.0.1:2551", "127.0.0.1:2551"}, {"a:2551", "b:2551"}} {
		synctest.Test(t, func(t *testing.T) {
			i := installation{t, newRollDatabase(), memnet.New()}
			first := i.start(addrs[0])
			requireCluster(t, time.Second, first)
			second := i.elsewhere().start(addrs[1])
			requireWaiting(t, second, "running: "+addrs[0], "-discovery database")
			require.NoError(t, first.Stop(t.Context()))
			requireCluster(t, 2*time.Second, second)
		})
	}
}

func TestASingleReplicaStopsOnlyIfItWasReplacedInItsAbsence(t *testing.T) {
	t.Setenv("TROUPE_STORE_OWNER", "bank")
	for _, addrs := range [][2]string{{"127.0.0.1:2551", "127.0.0.1:2551"}, {"a:2551", "b:2551"}} {
		synctest.Test(t, func(t *testing.T) {
			leases := lease.NewMemory()
			access, i := leasetest.NewFaulty(leases), installation{t: t, net: memnet.New()}.using(leases)
			first := i.using(access).start(addrs[0])
			requireCluster(t, time.Second, first)
			access.Refuse(persistence.ErrUnavailable)
			time.Sleep(time.Minute)
			access.Refuse(nil)
			requireCluster(t, time.Minute, first)

			second := i.elsewhere().start(addrs[1])
			access.Refuse(persistence.ErrUnavailable)
			requireCluster(t, time.Minute, second)
			access.Refuse(nil)
			requireCluster(t, 2*time.Second, second)
			require.ErrorIs(t, first.Cluster().Err(), cluster.ErrSuperseded)
			require.ErrorContains(t, first.Cluster().Err(), second.Cluster().Self().String())

			requireWaiting(t, i.start(addrs[0]), "running: "+addrs[1])
			requireCluster(t, time.Second, second)
		})
	}
}

func TestANodeWithAnotherOwnerDoesNotWaitForTheFormerOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := installation{t, newRollDatabase(), memnet.New()}
		requireCluster(t, time.Second, i.start("a:2551"))
		requireCluster(t, time.Second, i.start("b:2551", "-take-over-from=bank@a:2551"))
	})
}

func TestANodeFormsNoClusterUntilItCanAskTheDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leases := leasetest.NewFaulty(lease.NewMemory())
		leases.Refuse(persistence.ErrUnavailable)
		n := installation{t: t, net: memnet.New()}.using(leases).start("127.0.0.1:2551")
		requireWaiting(t, n, "can't ask the database", "store.owner: none")
		leases.Refuse(nil)
		requireCluster(t, 4*time.Second, n)
	})
}

func TestANodeWaitsBesideMembersWithAnOldPassword(t *testing.T) {
	t.Setenv("TROUPE_STORE_OWNER", "bank")
	for name, args := range map[string][]string{
		"discovery":                  {"-discovery=database"},
		"a single replica":           nil,
		"the member can't dial back": {"-discovery=database", "-advertise=hidden:2551"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				leases := lease.NewMemory()
				old, i := leasetest.NewFaulty(leases), installation{t: t, net: memnet.New()}.using(leases)
				member := i.using(old).start("a:2551", args[:min(1, len(args))]...)
				requireCluster(t, time.Second, member)
				old.Refuse(persistence.ErrUnavailable)
				n := i.start("b:2551", args...)
				requireWaiting(t, n, "the member a:2551 is running", "-seeds a:2551")
				require.NoError(t, n.Stop(t.Context()))
				requireCluster(t, 5*time.Second, member, i.start("c:2551", "-discovery=database", "-seeds=a:2551"))
			})
		})
	}
}

func TestABackEndWaitsBesideFrontEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := installation{t, newRollDatabase(), memnet.New()}
		var backs []loggedNode
		for k := range 14 { // more than the list of members holds
			backs = append(backs, i.discover(fmt.Sprintf("back-%d:2551", k)))
		}
		front := i.start("front:2551", "-data=none", "-seeds=back-0:2551")
		requireCluster(t, 10*time.Second, append(backs, front)...)
		for _, n := range backs {
			n.System().BeginStop("it is replaced")
		}
		requireCluster(t, 30*time.Second, front)
		n := i.discover("new:2551")
		requireWaiting(t, n, "the member front:2551 is running")
		require.NoError(t, front.Stop(t.Context()))
		requireCluster(t, 2*time.Second, n)
	})
}

// copyingLeases repeats each write in a second store, until the time copyUntil.
type copyingLeases struct {
	lease.Store
	copyUntil time.Time
	to        lease.Store
}

func (l copyingLeases) Swap(ctx context.Context, name string, old, next lease.Record) error {
	err := l.Store.Swap(ctx, name, old, next)
	if err == nil && time.Now().Before(l.copyUntil) {
		return l.to.Swap(ctx, name, old, next)
	}
	return err
}

func TestANodeOnACopyOfTheDatabaseNeverJoinsTheOriginalCluster(t *testing.T) {
	t.Setenv("TROUPE_STORE_OWNER", "bank")
	for name, c := range map[string]struct {
		discovery, secret string
		waits             bool
	}{
		"no discovery":   {"none", oldSecret, true},
		"discovery":      {"database", oldSecret, true},
		"another secret": {"database", newSecret, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("CLUSTER_SECRET", oldSecret)
			setenv := t.Setenv
			synctest.Test(t, func(t *testing.T) {
				i, copied := installation{t: t, net: memnet.New()}, lease.NewMemory()
				original := i.using(copyingLeases{lease.NewMemory(), time.Now().Add(time.Second), copied}).start("a:2551", "-discovery="+c.discovery)
				requireCluster(t, 2*time.Second, original)
				setenv("CLUSTER_SECRET", c.secret)
				staging := i.using(copied).start("b:2551", "-discovery="+c.discovery)
				if c.waits {
					requireWaiting(t, staging, "give this node another secret")
				} else {
					requireCluster(t, 17*time.Second, staging)
				}
				requireCluster(t, 0, original)
			})
		})
	}
}

package service_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/lease/leasetest"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// leaseMajorityStarter returns a function that starts a node of a cluster whose seed is a:1.
func leaseMajorityStarter(t *testing.T, db *rollDatabase, network *memnet.Network) func(addr, store string) (*troupe.Node, error) {
	return func(addr, store string) (*troupe.Node, error) {
		s := &troupe.Settings{}
		s.Cluster.Listen, s.Cluster.Advertise, s.Cluster.Remote.Transport = addr, addr, network.Node(addr)
		s.Cluster.Seeds, s.Cluster.Downing, s.Store.URL = []string{"a:1"}, downing.LeaseMajority{}, store
		s.Management.Listen, s.HTTP.Listen, s.System.Logger = troupe.None, troupe.None, slog.New(slog.DiscardHandler)
		return troupe.Start(t.Context(), "bank", troupe.Options{Loaded: true, Settings: s, Drivers: []persistence.Driver{db}}, register)
	}
}

func TestANodeThatStopsWithoutItsLeaseStoreReturnsTheCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leases, network := leasetest.NewFaulty(lease.NewMemory()), memnet.New()
		start := leaseMajorityStarter(t, &rollDatabase{storeWithLeases: newStoreWithLeases(), Store: leases}, network)
		a, err := start("a:1", "bank")
		require.NoError(t, err)
		b, err := start("b:1", "bank")
		require.NoError(t, err)
		time.Sleep(5 * time.Second)

		leases.Refuse(persistence.ErrUnavailable)
		network.Stall("a:1", "b:1")
		time.Sleep(30 * time.Second)
		for _, n := range []*troupe.Node{a, b} {
			for _, err := range []error{n.Cluster().Err(), n.Stop(t.Context())} {
				require.ErrorIs(t, err, cluster.ErrDowned)
				require.ErrorIs(t, err, persistence.ErrUnavailable)
				require.Equal(t, 1, strings.Count(err.Error(), "couldn't reach the lease store"), err)
				require.Equal(t, cluster.ExitDowned, troupe.ExitCode(err))
			}
		}
	})
}

func TestLeaseMajorityUsesTheJournalsDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, network := &rollDatabase{storeWithLeases: newStoreWithLeases(), Store: lease.NewMemory()}, memnet.New()
		start := leaseMajorityStarter(t, db, network)
		_, err := start("c:1", troupe.None)
		require.ErrorContains(t, err, "a journal whose database stores leases")
		a, err := start("a:1", "bank")
		require.NoError(t, err)
		b, err := start("b:1", "bank")
		require.NoError(t, err)
		time.Sleep(5 * time.Second)

		network.Stall("a:1", "b:1")
		time.Sleep(20 * time.Second)
		require.ErrorIs(t, b.Cluster().Err(), cluster.ErrDowned)
		require.NotContains(t, b.Cluster().Err().Error(), "reach the lease store", "losing the decision is no failure of the store")
		require.True(t, a.Cluster().IsSingleMember())
		record, err := db.Get(t.Context(), "bank-downing")
		require.NoError(t, err)
		require.Contains(t, record.Owner, "expelled")
		require.NoError(t, a.Stop(t.Context()))
	})
}

func TestTheCheckAcceptsLeaseMajorityWithAStore(t *testing.T) {
	check := func(store string) error {
		file := filepath.Join(t.TempDir(), "bank.yaml")
		require.NoError(t, os.WriteFile(file, []byte("cluster: {downing: leaseMajority}\n"+store), 0o600))
		return config.Check(file, &struct{ troupe.Settings }{})
	}
	require.NoError(t, check(""))
	require.ErrorContains(t, check("store: {url: none}"), "Lease.Store is nil")
}

// A running cluster has answered the node through the database, so a later error of that database
// doesn't permit the node to form its own cluster.
func TestANodeThatGivesUpFormingNamesTheLeaseStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shared, network := lease.NewMemory(), memnet.New()
		start := func(leases lease.Store, seeds ...string) (*troupe.Node, error) {
			s, db := &troupe.Settings{}, &rollDatabase{storeWithLeases: newStoreWithLeases(), Store: leases}
			s.Cluster.Listen, s.Cluster.Advertise, s.Cluster.Remote.Transport = seeds[0], seeds[0], network.Node(seeds[0])
			s.Cluster.Seeds, s.Cluster.Membership.GiveUpAfter, s.Store.URL, s.Store.Owner = seeds, 20*time.Second, "bank", "bank"
			s.Management.Listen, s.HTTP.Listen, s.System.Logger = troupe.None, troupe.None, slog.New(slog.DiscardHandler)
			return troupe.Start(t.Context(), "bank", troupe.Options{Loaded: true, Settings: s, Drivers: []persistence.Driver{db}}, register)
		}
		a, err := start(shared, "a:1")
		require.NoError(t, err)
		time.Sleep(5 * time.Second)

		failing := leasetest.NewFaulty(shared)
		b, err := start(failing, "b:1", "c:1")
		require.NoError(t, err)
		time.Sleep(15 * time.Second)
		failing.Refuse(persistence.ErrUnavailable)
		<-b.Cluster().Done()
		err = b.Stop(t.Context())
		require.ErrorIs(t, err, persistence.ErrUnavailable)
		require.ErrorContains(t, err, "couldn't reach the lease store")
		require.Equal(t, cluster.ExitNotJoined, troupe.ExitCode(err))
		require.NoError(t, a.Stop(t.Context()))
	})
}

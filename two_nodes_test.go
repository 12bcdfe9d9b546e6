package troupe_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/memnet"
)

func TestLeaseMajorityUsesTheJournalsDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, network := &rollDatabase{storeWithLeases: newStoreWithLeases(), Store: lease.NewMemory()}, memnet.New()
		start := func(addr, store string) (*troupe.Node, error) {
			s := &troupe.Settings{}
			s.Cluster.Listen, s.Cluster.Advertise, s.Cluster.Remote.Transport = addr, addr, network.Node(addr)
			s.Cluster.Seeds, s.Cluster.Downing, s.Store.URL = []string{"a:1"}, downing.LeaseMajority{}, store
			s.Management.Listen, s.HTTP.Listen, s.System.Logger = troupe.None, troupe.None, slog.New(slog.DiscardHandler)
			return troupe.Start(t.Context(), "bank", troupe.Options{Loaded: true, Settings: s, Drivers: []persistence.Driver{db}}, register)
		}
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

package service_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// storeWithLeases is a database that has leases beside its journal.
type storeWithLeases struct {
	*persistence.Memory
	leases *lease.Memory
}

func newStoreWithLeases() storeWithLeases {
	return storeWithLeases{persistence.NewMemory(), lease.NewMemory()}
}

func (s storeWithLeases) Leases() lease.Store { return s.leases }

func TestLeaseFailoverKeepsItsLeasesBesideTheJournal(t *testing.T) {
	file := filepath.Join(t.TempDir(), "bank.yaml")
	require.NoError(t, os.WriteFile(file, []byte("entityTypes: {account: {leaseFailover: true}}"), 0o600))
	var settings troupe.Settings
	require.NoError(t, config.Load(file, &settings.Config))
	for i, name := range []string{"the node's store", "a journal of the type", "leases of the type"} {
		t.Run(name, func(t *testing.T) {
			clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
				stores := []storeWithLeases{newStoreWithLeases(), newStoreWithLeases(), newStoreWithLeases()}
				var cfg troupe.EntityConfig[Account, Command]
				if i > 0 {
					cfg.Persistence.Journal = stores[1]
				}
				if i > 1 {
					cfg.Sharding.Leases = stores[2].leases
				}
				w.Seeds = []string{"a:1"}
				var accounts *troupe.Entities[Command]
				_, err := troupe.Attach(w.Open("a:1"), troupe.Backend{Store: stores[0]}, settings, func(n *troupe.Node) (err error) {
					require.NoError(t, register(n))
					accounts, err = troupe.EventSourced(n, "account", Accounts{}, cfg)
					return err
				})
				require.NoError(t, err)
				require.NoError(t, errOf(actor.Ask(t.Context(), accounts.Ref("a"), Change{By: 1})))
				for j, s := range stores {
					found, err := s.leases.Get(t.Context(), "test-account-0")
					require.NoError(t, err)
					require.Equal(t, j == i, found.Owner != "", "store %d", j)
				}
			})
		})
	}
}

func TestLeaseFailoverWithoutAStoreOfLeasesIsRefused(t *testing.T) {
	start := func(b troupe.Backend, c sharding.Config[Command]) error {
		c.LeaseFailover = true
		return errOf(attach(t, b, troupe.Settings{}, func(n *troupe.Node) error {
			require.NoError(t, register(n))
			return errOf(troupe.EventSourced(n, "account", Accounts{}, troupe.EntityConfig[Account, Command]{Sharding: c}))
		}))
	}
	require.ErrorContains(t, start(troupe.Backend{Store: persistence.NewMemory()}, sharding.Config[Command]{}), "or set Sharding.Leases")
	require.ErrorContains(t, start(troupe.Backend{}, sharding.Config[Command]{ProxyOnly: true}), "also with ProxyOnly")
	require.NoError(t, start(troupe.Backend{}, sharding.Config[Command]{Role: "other"}))
}

func TestLeaseFailoverWorksInUnitTests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var accounts *troupe.Entities[Command]
		n := troupetest.Start(t, func(n *troupe.Node) (err error) {
			require.NoError(t, register(n))
			var cfg troupe.EntityConfig[Account, Command]
			cfg.Sharding.LeaseFailover = true
			accounts, err = troupe.EventSourced(n, "account", Accounts{}, cfg)
			return err
		})
		require.NoError(t, errOf(actor.Ask(t.Context(), accounts.Ref("a"), Change{By: 1})))
		n.Restart()
		account, err := actor.Ask(t.Context(), accounts.Ref("a"), Change{By: 1})
		require.NoError(t, err)
		require.Equal(t, 2, account.Balance)
	})
}

package service_test

import (
	"cmp"
	"context"
	"database/sql"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// rollDatabase is a driver, its store, and the store's leases. It counts the reads of leases.
type rollDatabase struct {
	storeWithLeases
	lease.Store
	sleeps bool
	reads  atomic.Int64
}

func (*rollDatabase) Accepts(string) bool                          { return true }
func (*rollDatabase) ID() string                                   { return "bank" }
func (*rollDatabase) Err() error                                   { return nil }
func (*rollDatabase) Close() error                                 { return nil }
func (*rollDatabase) Stamp(context.Context) (uint64, error)        { return 0, nil }
func (*rollDatabase) OpenDB(persistence.Location) (*sql.DB, error) { return nil, nil }
func (d *rollDatabase) Leases() lease.Store                        { return d }
func (d *rollDatabase) LetsDatabaseSleep() bool                    { return d.sleeps }

func (d *rollDatabase) OpenStore(context.Context, persistence.Location) (persistence.DurableStore, error) {
	return d, nil
}

func (d *rollDatabase) Get(ctx context.Context, name string) (lease.Record, error) {
	d.reads.Add(1)
	return d.Store.Get(ctx, name)
}

func TestANodeKeepsARollUnlessItsSettingsRuleItOut(t *testing.T) {
	for name, c := range map[string]struct {
		addr, zone, owner string
		sleeps, keeps     bool
	}{
		"default":  {keeps: true},
		"loopback": {addr: "127.0.0.1:1", keeps: true},
		"zone":     {zone: "east"},
		"no owner": {owner: troupe.None},
		"sleeping": {sleeps: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			db := &rollDatabase{storeWithLeases: newStoreWithLeases(), Store: lease.NewMemory(), sleeps: c.sleeps}
			s, addr := &troupe.Settings{}, cmp.Or(c.addr, "a:1")
			s.Cluster.Listen, s.Cluster.Advertise, s.Cluster.Zone, s.Cluster.Remote.Transport = addr, addr, c.zone, memnet.New().Node(addr)
			s.Management.Listen, s.HTTP.Listen, s.System.Logger = troupe.None, troupe.None, slog.New(slog.DiscardHandler)
			s.Store.URL, s.Store.Owner = "bank", c.owner
			n, err := troupe.Start(t.Context(), "bank", troupe.Options{Loaded: true, Settings: s, Drivers: []persistence.Driver{db}}, register)
			require.NoError(t, err, name)
			time.Sleep(time.Second)
			require.NoError(t, n.Ready(), name)
			require.NoError(t, n.Stop(t.Context()), name)
			require.Equal(t, c.keeps, db.reads.Load() > 0, name)
		})
	}
}

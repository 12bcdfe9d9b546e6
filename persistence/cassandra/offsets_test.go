package cassandra_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/lease/leasetest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/projection"
)

func TestTheStorePassesTheOffsetsSuite(t *testing.T) {
	needServer(t)
	persistencetest.Offsets(t, func(t testing.TB) projection.Offsets { return openStore(t).Offsets() })
}

func TestOnlyTheOwnerChangesProgress(t *testing.T) {
	j := newJournal(t)
	_, err := j.open(cassandra.Config{Owner: "shop"}).Offsets().Claim(t.Context(), "totals", actor.Epoch{Count: 1})
	require.NoError(t, err)
	_, err = j.open(cassandra.Config{}).Offsets().Claim(t.Context(), "totals", actor.Epoch{Count: 2})
	require.True(t, persistence.IsOwned(err), "%v", err)
}

func TestTheStorePassesTheLeaseSuite(t *testing.T) {
	t.Parallel()
	needServer(t)
	leasetest.Run(t, func(t *testing.T) lease.Store { return openStore(t).Leases() })
}

func TestStoresShareTheirLeases(t *testing.T) {
	j := newJournal(t)
	leasetest.Shared(t, j.open(cassandra.Config{}).Leases(), j.open(cassandra.Config{}).Leases())
}

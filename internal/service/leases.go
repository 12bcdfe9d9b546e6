package service

import (
	"errors"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/persistence"
)

var errNoLeases = errors.New("LeaseFailover: this node has no journal that stores leases, which every node of the role needs, also with ProxyOnly: " +
	"give the node a store with leases, such as that of PostgreSQL or SQLite, without a wrapper, or set Sharding.Leases, or leave LeaseFailover out")

// FillLeases supplies the default lease store for a component that runs on nodes with the given
// role. If *failover (the component's LeaseFailover setting) is true and *leases is nil, it sets
// *leases to the lease store in the journal's database.
//
// Some journals can't store leases. In that case, FillLeases returns an error if this node has the
// role. A node without the role neither holds nor reads the leases, so there FillLeases just sets
// *failover to false.
func (cs *Components) FillLeases(role string, journal persistence.Journal, failover *bool, leases *lease.Store) error {
	if !*failover || *leases != nil {
		return nil
	}
	if journal == nil {
		journal = cs.store
	}
	switch keeper, ok := journal.(lease.StoreProvider); {
	case ok:
		*leases = keeper.Leases()
	case cs.hasRole(role):
		return errNoLeases
	default:
		*failover = false
	}
	return nil
}

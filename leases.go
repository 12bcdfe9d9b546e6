package troupe

import (
	"errors"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/persistence"
)

var errNoLeases = errors.New("LeaseFailover: this node has no journal that stores leases, which every node of the role needs, also with ProxyOnly: " +
	"give the node a store with leases, such as that of PostgreSQL or SQLite, without a wrapper, or set Sharding.Leases, or leave LeaseFailover out")

// fillLeases sets *leases to the lease store of the journal's database, if *failover (the
// LeaseFailover setting) is true and *leases is nil. If the journal can't store leases, that is an
// error on a node with the role. Other nodes neither hold nor read leases, so for them it just
// clears *failover.
func (n *Node) fillLeases(role string, journal persistence.Journal, failover *bool, leases *lease.Store) error {
	if !*failover || *leases != nil {
		return nil
	}
	if journal == nil {
		journal = n.backend.Store
	}
	switch keeper, ok := journal.(lease.StoreProvider); {
	case ok:
		*leases = keeper.Leases()
	case n.HasRole(role):
		return errNoLeases
	default:
		*failover = false
	}
	return nil
}

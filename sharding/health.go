package sharding

import (
	"fmt"
	"time"

	"github.com/troupe-go/troupe/cluster/audit"
)

// maxCoordinatorLost is how long a host may be without a coordinator before it counts as not
// ready: longer than it takes to replace a coordinator that has crashed.
const maxCoordinatorLost = time.Minute

// ready returns an error that says what keeps this node from doing its part, or nil.
func (e *engine) ready() error {
	if why := e.host.Excluded(); why != nil {
		return why
	}
	if err := e.host.StoreErr(); err != nil {
		return err
	}
	if err := e.registration.leaseFailure(); err != nil && e.registration.storeDown.Load() && !e.config.ProxyOnly {
		return fmt.Errorf("this node can't write to the store of leases, and hosts no shards: %w", err)
	}
	at := e.registration.load()
	if e.workers != nil {
		return nil // requests don't depend on the coordinator of a daemon
	}
	if e.config.ProxyOnly || !e.cluster.State().SelfMember().HasRole(e.config.Role) || at.registered {
		return nil // nodes that only send can't do anything about a missing coordinator
	}
	if at.lostAt.IsZero() || e.sys.Clock().Now().Sub(at.lostAt) > maxCoordinatorLost {
		return at.missing(e.name)
	}
	return nil
}

// claims is what this node reports to the audit.
func (e *engine) claims() (all []audit.Claim) {
	for shard := range e.config.Shards {
		// While a shard waits for its lease, its former host may still have that.
		if route := e.host.Route(uint32(shard)); route.Hosted && !route.WaitsForLease {
			all = append(all, audit.Claim{Shard: shard, Epoch: route.Epoch})
		}
	}
	return all
}

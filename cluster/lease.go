package cluster

import (
	"fmt"
	"time"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/owner"
)

// Lease configures the lease by which a cluster with [downing.LeaseMajority] decides
// which side survives a partition.
type Lease struct {
	// Store is the external store that keeps the lease. All nodes must use the same store, and must
	// be able to reach it even when they can't reach each other. With any downing strategy, setting
	// Store also keeps a second cluster of the same name from becoming ready while the first is
	// running. Default: with [downing.LeaseMajority], a node that package troupe has started uses its
	// journal's database.
	Store lease.Store
	// Name is the name of the lease. Default: the name of the cluster and "-downing".
	Name string
	// TTL sets the pace of the lease. Each member reads the lease ten times in a TTL, and the store
	// has a sixth of it, at most 5 s, to answer. Default 30 s.
	TTL time.Duration
}

// timeout returns how long the store may take to answer.
func (l Lease) timeout() time.Duration { return lease.Settings{TTL: l.TTL}.OrDefaults().Timeout }

func (l Lease) settings(cluster string, self membership.Node) lease.Settings {
	return lease.Settings{Name: owner.DowningLease(l.Name, cluster), Owner: self.String(), TTL: l.TTL}
}

// validate returns an error if the strategy s needs a lease and no store is configured.
func (l Lease) validate(s downing.Strategy) error {
	if _, needed := s.(downing.LeaseMajority); needed && l.Store == nil {
		return fmt.Errorf("Downing is %v and Lease.Store is nil: set it to the store that all nodes share, "+
			"or run the node with package troupe and a journal whose database stores leases", s)
	}
	return nil
}

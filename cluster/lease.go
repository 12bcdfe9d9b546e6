package cluster

import (
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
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
	// running.
	Store lease.Store
	// Name is the name of the lease. Default: the name of the cluster and "-downing".
	Name string
	// TTL is how long the lease remains held after its holder has died. Default 30 s.
	TTL time.Duration
}

// timeout returns how long the store may take to answer.
func (l Lease) timeout() time.Duration { return lease.Settings{TTL: l.TTL}.OrDefaults().Timeout }

func (l Lease) settings(cluster string, self membership.Node) lease.Settings {
	return lease.Settings{Name: owner.DowningLease(l.Name, cluster), Owner: self.String(), TTL: l.TTL}
}

func (c Config) downingStore(sys *actor.System) lease.Store { return c.Lease.Store }

// validate returns an error if the strategy s needs a lease and no store is configured.
func (l Lease) validate(s downing.Strategy) error {
	if _, needed := s.(downing.LeaseMajority); needed && l.Store == nil {
		return fmt.Errorf("Downing is %v and Lease.Store is nil: set it to the store that all nodes share", s)
	}
	return nil
}

package clusterclass

import (
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/messaging/asks"
)

var rules = []errclass.Rule{
	{Class: errclass.InDoubt, Targets: []error{
		cluster.ErrNotReady, cluster.ErrNotJoined, cluster.ErrLeft, cluster.ErrDowned, cluster.ErrEvicted, cluster.ErrSuperseded,
		cluster.ErrFailed, lease.ErrUnknown, lease.ErrLost,
	}},
	{Class: errclass.NotDone, Targets: asks.LeaseRefusals},
}

// Of is like errclass.Of, but also classifies the errors of the cluster and of leases.
func Of(err error) errclass.Class { return errclass.Of(err, rules...) }

package clusterclass

import (
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/base/askoutcome"
	"github.com/troupe-go/troupe/internal/local/errclass"
)

var rules = []errclass.Rule{
	{Class: errclass.InDoubt, Targets: []error{
		cluster.ErrNotReady, cluster.ErrNotJoined, cluster.ErrLeft, cluster.ErrDowned, cluster.ErrEvicted, cluster.ErrSuperseded,
		cluster.ErrFailed, lease.ErrUnknown, lease.ErrLost,
	}},
	{Class: errclass.NotDone, Targets: askoutcome.LeaseRefusals},
}

// Of returns the class of an error.
func Of(err error) errclass.Class { return errclass.Of(err, rules...) }

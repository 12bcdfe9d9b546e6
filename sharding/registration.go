package sharding

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// registration is what the region knows about the coordinator, for readers on other goroutines.
type registration struct {
	latest   atomic.Pointer[coordinatorAt]
	leaseErr atomic.Pointer[error] // why this node has no lease; nil if it has one, or needs none
	// storeDown says that the store of leases has been failing for so long that this node hosts nothing.
	storeDown atomic.Bool
}

// leaseFailure returns why this node can't write its leases, or nil.
func (r *registration) leaseFailure() error {
	if err := r.leaseErr.Load(); err != nil {
		return *err
	}
	return nil
}

// coordinatorAt is the node on which the region believes the coordinator to run.
type coordinatorAt struct {
	node       membership.Node
	registered bool
	// lostAt is when the region ceased to be registered, or has last found that the oldest host has no
	// region, as in a rolling update. It is zero if the region is registered, or has no such reason.
	lostAt time.Time
	// absentOn is the address of the oldest host, if that has answered that it has no region.
	absentOn string
}

func (r *registration) load() coordinatorAt {
	if at := r.latest.Load(); at != nil {
		return *at
	}
	return coordinatorAt{}
}

// update takes what the region's core knows now.
func (r *registration) update(now time.Time, node membership.Node, registered bool) {
	before := r.load()
	if before.node == node && before.registered == registered {
		return
	}
	next := coordinatorAt{node: node, registered: registered}
	switch {
	case registered:
	case before.registered:
		next.lostAt = now
	default:
		next.lostAt, next.absentOn = before.lostAt, before.absentOn
	}
	r.latest.Store(&next)
}

// probed takes the answer of a node that may run the coordinator to the question whether it has a
// region.
func (r *registration) probed(now time.Time, at membership.Node, absent bool) {
	next := r.load()
	if next.registered {
		return
	}
	next.absentOn = ""
	if absent {
		next.absentOn, next.lostAt = at.Addr, now
	}
	r.latest.Store(&next)
}

// missing returns why the region has no coordinator; nil if it has one.
func (at coordinatorAt) missing(name string) error {
	switch {
	case at.registered:
		return nil
	case at.absentOn != "":
		return fmt.Errorf("sharding %q has no coordinator: the oldest host, %s, has to run it, and hasn't started sharding of this name; replace that node, or set Role", name, at.absentOn)
	}
	return fmt.Errorf("sharding %q has no coordinator: entities whose home isn't known here can't be found", name)
}

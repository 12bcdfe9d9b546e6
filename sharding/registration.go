package sharding

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// registration publishes the coordinator's location and the state of this node's lease, so that
// goroutines other than the region's can read them.
type registration struct {
	latest   atomic.Pointer[coordinatorAt]
	leaseErr atomic.Pointer[error] // why this node has no lease; nil if it has one, or needs none
	// storeDown is set when the lease store has been failing for so long that this node hosts no
	// shards.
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
	// lostAt is when the region lost its coordinator, or last found that the oldest host has no
	// region, as can happen in a rolling update. It is zero while the region is registered, and if
	// neither has happened.
	lostAt time.Time
	// absentOn is the address of the host that should run the coordinator, if that host has replied
	// that it hasn't started this entity type.
	absentOn string
}

func (r *registration) load() coordinatorAt {
	if at := r.latest.Load(); at != nil {
		return *at
	}
	return coordinatorAt{}
}

// update publishes the coordinator's node, and whether the region is registered with it.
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

// probed records the result of probing node at, which may run the coordinator. absent is true if
// that node has no region for this entity type.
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

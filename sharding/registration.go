package sharding

import (
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// registration is what the region knows about the coordinator, for readers on other goroutines.
type registration struct{ latest atomic.Pointer[coordinatorAt] }

// coordinatorAt is the node on which the region believes the coordinator to run.
type coordinatorAt struct {
	node       membership.Node
	registered bool
	lostAt     time.Time // when the region ceased to be registered; zero if it is, or never was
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
		next.lostAt = before.lostAt
	}
	r.latest.Store(&next)
}

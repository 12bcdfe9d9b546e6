package service

import (
	"fmt"
	"sync/atomic"

	"github.com/troupe-go/troupe/cluster"
)

// HeldDiscovery wraps a Bootstrapper, and delays the search for the cluster until the setup
// function has succeeded. Otherwise the node could become a member, and be assigned shards and
// singletons that it hasn't started.
type HeldDiscovery struct {
	cluster.Bootstrapper
	// pending holds the wrapped Bootstrapper's function that explains why the node hasn't joined
	// yet. It is nil until Release has been called.
	pending atomic.Pointer[func() string]
}

// Bootstrap implements [cluster.Bootstrapper]. It doesn't start the search for the cluster; Release
// does that later.
func (h *HeldDiscovery) Bootstrap(*cluster.Cluster) (func() string, error) {
	return func() string {
		if pending := h.pending.Load(); pending != nil {
			return (*pending)()
		}
		return "its setup hasn't finished"
	}, nil
}

// Release starts the delayed search for the cluster. It does nothing if h is nil.
func (h *HeldDiscovery) Release(cl *cluster.Cluster) error {
	if h == nil {
		return nil
	}
	pending, err := h.Bootstrapper.Bootstrap(cl)
	if err != nil {
		return fmt.Errorf("start discovery: %w", err)
	}
	if pending != nil {
		h.pending.Store(&pending)
	}
	return nil
}

// Join makes cl join the seeds in s, or form a cluster of its own if there are none. It does nothing
// if the program or a Bootstrapper is responsible for the join.
func Join(cl *cluster.Cluster, s Settings) error {
	switch c := s.Cluster; {
	case c.JoinLater || c.Bootstrap != nil && !s.discoversThroughDatabase():
		return nil
	case len(c.Seeds) > 0:
		return cl.JoinSeeds(c.Seeds...)
	}
	return cl.JoinSeeds(cl.Self().Addr)
}

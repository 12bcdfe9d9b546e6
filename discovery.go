package troupe

import (
	"fmt"
	"sync/atomic"

	"github.com/troupe-go/troupe/cluster"
)

// heldDiscovery wraps a Bootstrapper, and delays the search for the cluster until the setup
// function has succeeded. Otherwise the node could become a member, and be assigned shards and
// singletons that it hasn't started.
type heldDiscovery struct {
	cluster.Bootstrapper
	// pending holds the wrapped Bootstrapper's function that explains why the node hasn't joined
	// yet. It is nil until release has been called.
	pending atomic.Pointer[func() string]
}

// Bootstrap implements [cluster.Bootstrapper]. It doesn't start the search for the cluster; release
// does that later.
func (h *heldDiscovery) Bootstrap(*cluster.Cluster) (func() string, error) {
	return func() string {
		if pending := h.pending.Load(); pending != nil {
			return (*pending)()
		}
		return "its setup hasn't finished"
	}, nil
}

// release starts the delayed search for the cluster. It does nothing if h is nil.
func (h *heldDiscovery) release(cl *cluster.Cluster) error {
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

package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/opaque"
)

// ErrNotReady: the node can't do its work at the moment; see [Cluster.Ready].
var ErrNotReady = errors.New("node is not ready")

// Ready returns nil if this node is Up and can do its work. Use it for a readiness probe.
// Otherwise it returns an [ErrNotReady] that says why, and what to do: what each seed
// answered, or which members don't answer, if the node hasn't joined; which components were started with other settings
// than on most nodes ([Cluster.Declare]); or why the node has ended. An empty role, or a
// component that some members lack, doesn't affect readiness. Ready doesn't block.
func (c *Cluster) Ready() error {
	if err := c.Err(); err != nil {
		return fmt.Errorf("%w: %w", ErrNotReady, err)
	}
	if !c.State().SelfMember().Status.IsUp() {
		return fmt.Errorf("%w: %w", ErrNotReady, c.notUp())
	}
	if faults := opaque.Load(&c.faults); faults != nil && len(*faults) > 0 {
		return fmt.Errorf("%w: node %v: %s", ErrNotReady, c.self, strings.Join(*faults, "; "))
	}
	c.checksMu.Lock()
	checks := slices.Clone(c.checks)
	c.checksMu.Unlock()
	for _, k := range checks {
		if err := k.check(); err != nil {
			return fmt.Errorf("%w: node %v: %s: %w", ErrNotReady, c.self, k.name, err)
		}
	}
	return nil
}

// ReadyWhen adds a condition to [Cluster.Ready]: check returns nil, or the reason why
// this node can't do its work. Every probe calls check, so it must not block.
func (c *Cluster) ReadyWhen(name string, check func() error) {
	c.checksMu.Lock()
	defer c.checksMu.Unlock()
	c.checks = append(c.checks, readyCheck{name, check})
}

// notUp says why a node that hasn't ended isn't Up.
func (c *Cluster) notUp() error {
	obstacle := *opaque.Load(&c.obstacle)
	switch status := c.State().SelfMember().Status; {
	case status == membership.Removed && obstacle != "":
		return fmt.Errorf("node %v is in no cluster yet: %s", c.self, obstacle)
	case status == membership.Removed && c.bootstrapStatus != nil:
		return fmt.Errorf("node %v is in no cluster yet: %s", c.self, c.bootstrapStatus())
	case status == membership.Removed && *opaque.Load(&c.pending) == "":
		return fmt.Errorf("node %v is in no cluster yet: it waits to be told which to join", c.self)
	case status == membership.Removed:
		return fmt.Errorf("node %v is in no cluster yet: %s", c.self, *opaque.Load(&c.pending))
	case status.IsUp():
		return fmt.Errorf("node %v is %v", c.self, status)
	default:
		return fmt.Errorf("node %v is %v: it waits for the members to agree, or for Membership.Minimum", c.self, status)
	}
}

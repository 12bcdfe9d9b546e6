package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/concurrent"
)

// ErrNotReady is wrapped by all errors of [Cluster.Ready]. It means that the node can't do its work
// at the moment.
var ErrNotReady = errors.New("node is not ready")

// heldText explains why a node's entities and singletons wait; see [confirmerState].
const heldText = "entities and singletons wait after a pause of this process, until the other members have answered or are downed"

// Ready returns nil if this node is Up and passes its readiness checks. It doesn't block, and is
// intended for readiness probes.
//
// Otherwise it returns an error that wraps [ErrNotReady] and explains the cause and the remedy:
//
//   - for a node that hasn't joined, what each seed answered or which members don't answer;
//   - for a member, which components have other settings than on most nodes, which check of
//     [Cluster.ReadyWhen] fails, or that it waits for the other members after a pause;
//   - for a former member, why its membership ended.
//
// A role that no member has, or a component that some members lack, doesn't affect readiness.
func (c *Cluster) Ready() error {
	if err := c.Err(); err != nil {
		return fmt.Errorf("%w: %w", ErrNotReady, err)
	}
	if !c.State().SelfMember().Status.IsUp() {
		return fmt.Errorf("%w: %w", ErrNotReady, c.notUp())
	}
	if c.isHeld.Load() {
		return fmt.Errorf("%w: node %v: %s", ErrNotReady, c.self, heldText)
	}
	if faults := concurrent.Load(&c.faults); faults != nil && len(*faults) > 0 {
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
// this node can't do its work. Every probe calls check, so it must not block. A nil check is
// ignored.
func (c *Cluster) ReadyWhen(name string, check func() error) {
	if check == nil {
		return
	}
	c.checksMu.Lock()
	defer c.checksMu.Unlock()
	c.checks = append(c.checks, readyCheck{name, check})
}

// notUp returns an error that explains why this node isn't Up. It assumes that the node's
// membership hasn't ended.
func (c *Cluster) notUp() error {
	obstacle := c.joinObstacle()
	switch status := c.State().SelfMember().Status; {
	case status == membership.Removed && obstacle != "":
		return fmt.Errorf("node %v is in no cluster yet: %s", c.self, obstacle)
	case status == membership.Removed && c.bootstrapStatus != nil:
		return fmt.Errorf("node %v is in no cluster yet: %s", c.self, c.bootstrapStatus())
	case status == membership.Removed && *concurrent.Load(&c.pending) == "":
		return fmt.Errorf("node %v is in no cluster yet: it waits to be told which to join", c.self)
	case status == membership.Removed:
		return fmt.Errorf("node %v is in no cluster yet: %s", c.self, *concurrent.Load(&c.pending))
	case status.IsUp():
		return fmt.Errorf("node %v is %v", c.self, status)
	default:
		return fmt.Errorf("node %v is %v: it waits for the members to agree, or for cluster.membership.minimum", c.self, status)
	}
}

// joinObstacle explains why the admission check or the roll keeps this node out of a cluster. It
// returns "" if neither does.
func (c *Cluster) joinObstacle() string {
	return cmp.Or(*concurrent.Load(&c.rollWait), *concurrent.Load(&c.obstacle))
}

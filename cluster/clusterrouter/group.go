package clusterrouter

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/router"
)

// GroupConfig specifies which actors are the routees of a group.
type GroupConfig struct {
	// Cluster is this node's cluster. Required.
	Cluster *cluster.Cluster
	// Paths are the paths of the routees on each node, such as "/user/worker". At least
	// one is required.
	Paths []string
	// Roles restricts the routees to the nodes that have all of these roles. Default: every node
	// qualifies.
	Roles []string
	// Total is the maximum number of routees in the whole cluster. The router uses one routee on
	// every node before it uses a second on any node. Default 10 000.
	Total int
	// RemoteOnly excludes the actors on the router's own node from the routees.
	RemoteOnly bool
	// OtherZones lets the router use routees in other zones while no node in its own zone
	// qualifies. Default: the routees are in this zone.
	OtherZones bool
}

// Validate returns an error for the first field that is missing or out of range.
func (c GroupConfig) Validate() error {
	if err := checkCommon(c.Cluster, c.Total); err != nil {
		return err
	}
	if len(c.Paths) == 0 {
		return errors.New("Paths is empty: name at least one path, such as /user/worker")
	}
	for i, path := range c.Paths {
		if !strings.HasPrefix(path, "/") || slices.Contains(c.Paths[:i], path) {
			return fmt.Errorf("Paths has %q: want paths from the root, such as /user/worker, each of them once", path)
		}
	}
	return nil
}

// Group spawns a router on this node whose routees are actors that the members of the cluster have
// started themselves. For parent, name, logic and opts see [router.Group]. Messages wait until this
// node has joined the cluster. A path at which a member has no actor, or whose actor has stopped,
// receives no messages as long as the group has another routee.
func Group(parent actor.Spawner, name string, cfg GroupConfig, logic router.Logic, opts ...router.Option) (actor.PID, error) {
	if err := cfg.Validate(); err != nil {
		return actor.PID{}, fmt.Errorf("spawn router %s: GroupConfig: %w", wire.Excerpt(name), err)
	}
	cfg.Total = cmp.Or(cfg.Total, totalDefault)
	return router.Group(parent, name, source{cluster: cfg.Cluster, roles: cfg.Roles, actor: func(publish func([]actor.PID)) actor.Actor {
		return &lookup{cfg: cfg, nodeSelector: nodeSelector{name: name, filter: filter{roles: cfg.Roles, remoteOnly: cfg.RemoteOnly, otherZones: cfg.OtherZones}}, publish: publish}
	}}, logic, opts...)
}

// GroupTyped is like [Group], but returns a typed ref. It doesn't check that the routees accept
// messages of type M; the caller must ensure that.
func GroupTyped[M any](parent actor.Spawner, name string, cfg GroupConfig, logic router.Logic, opts ...router.Option) (actor.Ref[M], error) {
	pid, err := Group(parent, name, cfg, logic, opts...)
	return actor.Narrow[M](pid), err
}

package clusterrouter

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/router"
)

// GroupConfig says which actors are the routees of a group.
type GroupConfig struct {
	// Cluster is this node's cluster. Required.
	Cluster *cluster.Cluster
	// Paths are the paths of the routees on each node, such as "/user/worker". At least
	// one is required.
	Paths []string
	// Roles are the roles that a node must have, all of them. Default: every node
	// qualifies.
	Roles []string
	// Total is the maximum number of routees; each node gets one before any node gets a
	// second. Default 10 000.
	Total int
	// RemoteOnly excludes this node.
	RemoteOnly bool
	// OtherZones lets the nodes of other zones take over while no node of this zone
	// qualifies. Default: the routees are in this zone.
	OtherZones bool
}

// Validate reports which field is out of range.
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

// Group spawns a router on this node whose routees are actors that the members of the
// cluster have started themselves. For parent, name, logic and options see
// [router.Group]. Messages wait until this node has joined the cluster. A member that has an
// actor at none of the paths gets no messages, as long as another member has one.
func Group(parent actor.Spawner, name string, cfg GroupConfig, logic router.Logic, opts ...router.Option) (actor.PID, error) {
	if err := cfg.Validate(); err != nil {
		return actor.PID{}, fmt.Errorf("spawn router %q: GroupConfig: %w", name, err)
	}
	cfg.Total = cmp.Or(cfg.Total, totalDefault)
	return router.Group(parent, name, source{cluster: cfg.Cluster, roles: cfg.Roles, actor: func(publish func([]actor.PID)) actor.Actor {
		return &lookup{cfg: cfg, nodeSelector: nodeSelector{name: name, filter: filter{cfg.Roles, cfg.RemoteOnly, cfg.OtherZones}}, publish: publish}
	}}, logic, opts...)
}

// GroupTyped is [Group] for routees that take messages of type M. The caller vouches for
// the type.
func GroupTyped[M any](parent actor.Spawner, name string, cfg GroupConfig, logic router.Logic, opts ...router.Option) (actor.Ref[M], error) {
	pid, err := Group(parent, name, cfg, logic, opts...)
	return actor.Narrow[M](pid), err
}

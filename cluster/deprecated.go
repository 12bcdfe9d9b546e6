package cluster

import (
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// Deprecated: Renamed to [Command].
//
//go:fix inline
type Order = Command

// Deprecated: Renamed to [LeaveMember].
//
//go:fix inline
type DismissMember = LeaveMember

// Deprecated: Renamed to [Cluster.AdminRef].
//
//go:fix inline
func (c *Cluster) Desk(addr string) actor.Ref[Command] { return c.AdminRef(addr) }

// Deprecated: Renamed to [Cluster.RequestLeave].
//
//go:fix inline
func (c *Cluster) Dismiss(addr string) error { return c.RequestLeave(addr) }

// Deprecated: Renamed to [Cluster.IsSingleMember].
//
//go:fix inline
func (c *Cluster) IsSingleton() bool { return c.IsSingleMember() }

// Routees is a source for a group router; see [Cluster.Routees].
//
// Deprecated: Use Group of package cluster/clusterrouter.
type Routees struct {
	c          *Cluster
	path, role string
}

// Routees returns the actors at the path on every reachable member that has the role ("" for
// all) and is Up or WeaklyUp.
//
// Deprecated: Use Group of package cluster/clusterrouter.
func (c *Cluster) Routees(path, role string) *Routees { return &Routees{c, path, role} }

// Follow calls publish with the current routees, and again after each change, until cancel is
// called.
func (r *Routees) Follow(publish func(routees []actor.PID)) (cancel func(), err error) {
	published := r.in(r.c.State())
	publish(r.refs(published))
	sys := r.c.System()
	follower, err := sys.Internal().Spawn("", func() actor.Actor {
		return actor.Func(func(*actor.Context) {
			if nodes := r.in(r.c.State()); !slices.Equal(nodes, published) {
				published = nodes
				publish(r.refs(nodes))
			}
		})
	})
	if err != nil {
		return nil, err
	}
	r.c.Subscribe(follower)
	return func() { sys.StopActor(follower) }, nil
}

// in returns the members of v that are reachable, Up or WeaklyUp, and have the router's role.
func (r *Routees) in(v membership.View) (nodes []membership.Node) {
	unreachable := v.Unreachable()
	for _, m := range v.Members() {
		reachable := !slices.ContainsFunc(unreachable, func(u membership.Member) bool { return u.Node == m.Node })
		if reachable && m.HasRole(r.role) && (m.Status.IsUp() || m.Status == membership.WeaklyUp) {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

func (r *Routees) refs(nodes []membership.Node) []actor.PID {
	refs := make([]actor.PID, len(nodes))
	for i, n := range nodes {
		refs[i] = r.c.refTo(n, r.path)
	}
	return refs
}

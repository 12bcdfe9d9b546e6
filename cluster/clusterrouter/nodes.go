package clusterrouter

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
)

// totalDefault limits the routees of a router without a Total.
const totalDefault = 10_000

// filter selects the members that may have routees.
type filter struct {
	roles      []string
	remoteOnly bool
	otherZones bool
}

// nodes returns the members that may have routees now: those of this zone or, if there are
// none and the filter permits it, those of all zones that can be reached.
func (f filter) nodes(v membership.View) []membership.Node {
	nodes := f.inZone(v)
	if len(nodes) > 0 || !f.otherZones {
		return nodes
	}
	for _, z := range v.Zones() {
		if !z.Unreachable {
			nodes = append(nodes, f.inZone(z.View())...)
		}
	}
	return nodes
}

// inZone returns the members of a view that may have routees now, oldest first, so that a new
// member doesn't change where existing routees are.
func (f filter) inZone(v membership.View) []membership.Node {
	unreachable := v.Unreachable()
	var members []membership.Member
	for _, m := range v.Members() {
		works := m.Status == membership.Up || m.Status == membership.WeaklyUp
		isUnreachable := slices.ContainsFunc(unreachable, func(u membership.Member) bool { return u.Node == m.Node })
		lacks := slices.ContainsFunc(f.roles, func(role string) bool { return !m.HasRole(role) })
		if works && !isUnreachable && !lacks && (!f.remoteOnly || m.Node != v.Self) {
			members = append(members, m)
		}
	}
	age := func(m membership.Member) uint64 { return cmp.Or(m.UpNumber, math.MaxUint64) }
	slices.SortStableFunc(members, func(a, b membership.Member) int { return cmp.Compare(age(a), age(b)) })
	nodes := make([]membership.Node, len(members))
	for i, m := range members {
		nodes[i] = m.Node
	}
	return nodes
}

// noNodesWarnAfter is how long a router may have no node for its routees before it says why.
const noNodesWarnAfter = 10 * time.Second

// noNodesDue says that noNodesWarnAfter is over.
type noNodesDue struct{}

// nodeSelector selects the nodes of a router's routees, and says why there are none.
type nodeSelector struct {
	name string // of the router
	filter
	empty bool // no node qualifies
}

// nodesIn returns the nodes that may have routees. If there are none, a noNodesDue follows.
func (v *nodeSelector) nodesIn(ctx *actor.Context, view membership.View) []membership.Node {
	nodes := v.nodes(view)
	switch was := v.empty; {
	case len(nodes) > 0:
		v.empty = false
		ctx.CancelKey(noNodesDue{})
	case !was:
		v.empty = true
		ctx.AfterKey(noNodesDue{}, noNodesWarnAfter, noNodesDue{})
	}
	return nodes
}

// report logs why no node qualifies.
func (v *nodeSelector) report(ctx *actor.Context, cl *cluster.Cluster) {
	ctx.Log().Warn().Str("router", v.name).Msg("the router has no routees, and its messages become dead letters: " + v.why(cl.State()))
}

// why says why no node of the view qualifies.
func (f filter) why(v membership.View) string {
	for _, role := range f.roles {
		if !slices.ContainsFunc(v.Members(), func(m membership.Member) bool { return m.HasRole(role) }) {
			return fmt.Sprintf("no member has the role %q; correct the role, or start nodes with it", role)
		}
	}
	if everywhere := (filter{roles: f.roles}); f.remoteOnly && len(everywhere.nodes(v)) > 0 {
		return "RemoteOnly leaves out this node, and no other one qualifies"
	}
	return fmt.Sprintf("no member that is Up and reachable has all of the roles %q", f.roles)
}

// source runs an actor that publishes the routees for as long as a router follows it.
type source struct {
	cluster *cluster.Cluster
	actor   func(publish func([]actor.PID)) actor.Actor
}

// Follow implements router.Source.
func (s source) Follow(publish func([]actor.PID)) (cancel func(), err error) {
	sys := s.cluster.System()
	pid, err := sys.Internal().Spawn("", func() actor.Actor { return s.actor(publish) })
	if err != nil {
		return nil, err
	}
	return func() { sys.StopActor(pid) }, nil
}

// checkCommon checks the fields that pools and groups share.
func checkCommon(cl *cluster.Cluster, total int) error {
	if cl == nil {
		return errors.New("Cluster is nil")
	}
	if total < 0 {
		return errors.New("Total is negative")
	}
	return nil
}

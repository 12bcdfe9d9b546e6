package crossing

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// Config describes the node.
type Config struct {
	System *actor.System
	Self   membership.Node
	// State returns the node's current view.
	State func() membership.View
	// DeliverBy is how long messages wait for a route.
	DeliverBy time.Duration
}

// Target is an actor on an entrance.
type Target struct {
	Zone string
	Node membership.Node
	Path string
	// Role is the role of the preferred relays, which know the types of the messages. It may be empty.
	Role string
}

// route is a way to an entrance.
type route struct {
	// first is the node that gets the messages from the origin: the entrance or a relay.
	first membership.Node
	// retrace says that replies return through first.
	retrace bool
}

// routesTo appends the routes that suit the state of the target's zone, the best first. untested says that a broken
// link might not have been found yet.
func routesTo(routes []route, t Target, zone membership.Zone, untested bool) []route {
	if slices.Contains(zone.CutOff, t.Node) {
		view := zone.View()
		avoided := slices.Clone(zone.CutOff)
		for _, m := range view.Unreachable() {
			avoided = append(avoided, m.Node)
		}
		for _, withRole := range []bool{true, false} {
			for _, m := range view.Members() {
				if m.Status.IsUp() && !slices.Contains(avoided, m.Node) && m.HasRole(t.Role) == withRole {
					routes = append(routes, route{first: m.Node, retrace: true})
				}
			}
		}
	}
	if len(routes) == 0 {
		routes = append(routes, route{first: t.Node, retrace: untested || len(zone.CutOff) > 0})
	}
	return routes
}

// works reports whether messages that were sent along a route can still be expected to arrive.
func (r route) works(zone membership.Zone) bool {
	_, member := zone.State.Member(r.first)
	return member && !slices.Contains(zone.CutOff, r.first)
}

// zoneNamed returns another zone, which has no members if it isn't known.
func zoneNamed(v membership.View, name string) membership.Zone {
	for _, z := range v.Zones() {
		if z.Name == name {
			return z
		}
	}
	return membership.Zone{Name: name}
}

// zoneOf returns the other zone that has a member.
func zoneOf(v membership.View, n membership.Node) (membership.Zone, bool) {
	for _, z := range v.Zones() {
		if _, member := z.State.Member(n); member {
			return z, true
		}
	}
	return membership.Zone{}, false
}

package crossing

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// Config describes the local node to [Start].
type Config struct {
	System *actor.System
	Self   membership.Node
	// State returns the node's current view.
	State func() membership.View
	// DeliverBy is how long messages wait for a route without any progress before they become dead
	// letters.
	DeliverBy time.Duration
}

// Target identifies the actor on an entrance node to which messages are sent.
type Target struct {
	Zone string
	Node membership.Node
	Path string
	// Role is the role that relays should preferably have, because nodes with that role know the
	// messages' types. It may be empty.
	Role string
}

// route specifies how messages reach an entrance: directly, or through a relay.
type route struct {
	// first is the route's first hop: either the entrance itself or a relay.
	first membership.Node
	// retrace is set if replies must return through the route's first hop, instead of going
	// straight to the asker.
	retrace bool
}

// routesTo appends the usable routes to t to routes, best first. These are routes through relays if
// the link to t's node is broken and a relay is available, and otherwise the direct route. untested
// indicates that the zone may have broken links that aren't detected yet.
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

// zoneNamed returns the remote zone with the given name, or an empty zone if v doesn't know it.
func zoneNamed(v membership.View, name string) membership.Zone {
	for _, z := range v.Zones() {
		if z.Name == name {
			return z
		}
	}
	return membership.Zone{Name: name}
}

// zoneOf returns the remote zone of which n is a member, and reports whether there is one.
func zoneOf(v membership.View, n membership.Node) (membership.Zone, bool) {
	for _, z := range v.Zones() {
		if _, member := z.State.Member(n); member {
			return z, true
		}
	}
	return membership.Zone{}, false
}

package membership

import (
	"fmt"
	"slices"
)

// Zone describes another zone of the cluster, as this node knows it. Each zone has its own members,
// leader and up-numbers, and makes its own downing decisions.
type Zone struct {
	// Name is the name of the zone; "" is the default one.
	Name string
	// State is a copy of the zone's own membership state. While the zone is reachable, the copy is
	// at most a few seconds old. Otherwise it is the last copy that was received.
	State State
	// Unreachable is true if no node of the local zone has had news from this zone for ten seconds.
	Unreachable bool
	// CutOff lists the zone's members that this node can't reach, although it reaches other members
	// of the zone.
	CutOff []Node
}

// View returns a view of the zone's membership state. The view's Self is the zero Node.
func (z Zone) View() View { return ViewOf(z.State, Node{}) }

// WithZones returns a copy of v in which [View.Zone] returns own and [View.Zones] returns others.
func (v View) WithZones(own string, others []Zone) View {
	v.zone, v.zones = own, others
	return v
}

// Zone returns the name of the viewing node's zone; "" is the default one. All members in
// the view belong to it.
func (v View) Zone() string { return v.zone }

// Zones returns the other zones of the cluster, sorted by name, without those that have been shut
// down or forgotten. It returns nil if this node has never learned of another zone. The caller must
// not change the slice.
func (v View) Zones() []Zone { return v.zones }

// InZone returns a view of the members of the named zone, which may be this node's own zone. It
// returns false if the zone is unknown.
func (v View) InZone(name string) (View, bool) {
	if name == v.zone {
		return v, true
	}
	i := slices.IndexFunc(v.zones, func(z Zone) bool { return z.Name == name })
	if i < 0 {
		return View{}, false
	}
	return v.zones[i].View(), true
}

type (
	// ZoneEvent wraps a membership event that occurred in another zone.
	ZoneEvent struct {
		Zone  string
		Event Event
	}
	// UnreachableZone reports that no node of the local zone has had news from Zone for ten
	// seconds. Both zones keep running independently, and no member is downed as a result. If Zone
	// is silent because it was shut down, it no longer appears in [View.Zones].
	UnreachableZone struct{ Zone string }
	// ReachableZone reports that Zone has become reachable, for the first time or again.
	ReachableZone struct{ Zone string }
)

func (ZoneEvent) event()       {}
func (UnreachableZone) event() {}
func (ReachableZone) event()   {}

// String returns the event in words.
func (e ZoneEvent) String() string { return fmt.Sprintf("%s: %v", zoneText(e.Zone), e.Event) }

// String returns the event in words.
func (e UnreachableZone) String() string { return "unreachable " + zoneText(e.Zone) }

// String returns the event in words.
func (e ReachableZone) String() string { return "reachable " + zoneText(e.Zone) }

func zoneText(name string) string {
	if name == "" {
		return "default zone"
	}
	return "zone " + name
}

package membership

import (
	"fmt"
	"slices"
)

// Zone is what a node knows of another zone of its cluster. Each zone has members, a leader
// and ages of its own, and decides by itself who is dead.
type Zone struct {
	// Name is the name of the zone; "" is the default one.
	Name string
	// State has the members of the zone as they see themselves. It is a few seconds old at
	// most while the zone is reachable, and the last that was heard if it isn't.
	State State
	// Unreachable says that nobody in this zone has heard from the other for ten seconds.
	Unreachable bool
	// CutOff has the members that this node can't reach, although it reaches other members of the zone.
	CutOff []Node
}

// View returns the zone as seen by one of its members.
func (z Zone) View() View { return ViewOf(z.State, Node{}) }

// maxZoneSize is the maximum length of the name of a zone in bytes.
const maxZoneSize = 63

// ValidZone returns an error if name isn't empty and doesn't consist of 1 to 63 letters,
// digits, - and _.
func ValidZone(name string) error {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '_'
	}
	if len(name) > maxZoneSize || slices.ContainsFunc([]rune(name), func(r rune) bool { return !plain(r) }) {
		return fmt.Errorf("zone %.80q: want at most %d letters, digits, - and _", name, maxZoneSize)
	}
	return nil
}

// WithZones returns v with the name of its own zone, and what is known of the others.
func (v View) WithZones(own string, others []Zone) View {
	v.zone, v.zones = own, others
	return v
}

// Zone returns the name of the viewing node's zone; "" is the default one. All members in
// the view belong to it.
func (v View) Zone() string { return v.zone }

// Zones returns the other zones of the cluster, sorted by name, without those that have ended. It
// returns nil if this node has never heard of another zone. The caller must not change the slice.
func (v View) Zones() []Zone { return v.zones }

// InZone returns the members of a zone as its own members see them; false if the zone is
// unknown.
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
	// ZoneEvent says that something has happened in another zone.
	ZoneEvent struct {
		Zone  string
		Event Event
	}
	// UnreachableZone says that nobody in this zone has heard from the other one for ten
	// seconds. Both go on by themselves, and nobody is declared dead for it. If the other one
	// was shut down, it is no longer in [View.Zones].
	UnreachableZone struct{ Zone string }
	// ReachableZone says that the zones can talk to each other, for the first time or again.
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

// maxObservers is how many members of each zone talk to the other zones.
const maxObservers = 5

// Observers returns the members of the role ("" for all) that talk to the other zones, oldest
// first: the five oldest that can be reached and aren't about to go.
func (v View) Observers(role string) []Node {
	unreachable := v.Unreachable()
	var out []Node
	for _, m := range v.ByAge(role) {
		if m.Status < Exiting && !containsNode(unreachable, m.Node) && len(out) < maxObservers {
			out = append(out, m.Node)
		}
	}
	return out
}

// Entrance returns a member of the role ("" for all) that takes messages for the zone: one
// that is Up and that its zone can reach. Different keys spread over all such members. With
// key 0 it is the oldest, which runs the singletons. It returns false if there is none.
func (v View) Entrance(role string, key uint64) (Node, bool) {
	var open []Member
	for i, m := range v.members {
		if m.HasRole(role) && m.Status.IsUp() && v.reaches(i) {
			open = append(open, m)
		}
	}
	if len(open) == 0 {
		return Node{}, false
	}
	if key == 0 {
		return slices.MinFunc(open, CompareAge).Node, true
	}
	return open[key%uint64(len(open))].Node, true
}

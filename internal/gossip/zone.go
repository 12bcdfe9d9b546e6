package gossip

import (
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
)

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

// maxObservers is the number of members in each zone that poll the other zones for their membership
// state.
const maxObservers = 5

// Observers returns the five oldest members that have the role ("" for all), have become Up, are
// reachable, and are neither Exiting nor Down, oldest first. These members communicate with the
// other zones.
func Observers(v membership.View, role string) []membership.Node {
	unreachable := v.Unreachable()
	var out []membership.Node
	for _, m := range v.ByAge(role) {
		if m.Status < membership.Exiting && !containsNode(unreachable, m.Node) && len(out) < maxObservers {
			out = append(out, m.Node)
		}
	}
	return out
}

// Entrance selects a member to receive messages from other zones, or returns false if none is
// eligible. A member is eligible if it has the role ("" for all), is Up, and is reachable within
// its zone. Different values of key spread over all eligible members. Key 0 selects the oldest,
// which runs the singletons.
func Entrance(v membership.View, role string, key uint64) (membership.Node, bool) {
	worst := listsOf(v.State).Worst
	var open []membership.Member
	for i, m := range v.Members() {
		if m.HasRole(role) && m.Status.IsUp() && (worst == nil || worst[i] == membership.Reachable) {
			open = append(open, m)
		}
	}
	if len(open) == 0 {
		return membership.Node{}, false
	}
	if key == 0 {
		return slices.MinFunc(open, membership.CompareAge).Node, true
	}
	return open[key%uint64(len(open))].Node, true
}

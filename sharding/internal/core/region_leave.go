package core

import (
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
)

// CoordinatesHandOffs reports whether the coordinator runs on this node while another node is
// handing off a shard. This node should then delay leaving, because a coordinator of release 0.10
// wouldn't learn that the former host has entity states and unhandled messages for the next host.
func (r *Region) CoordinatesHandOffs() bool {
	if at, _ := r.Coordinator(); at != r.Self {
		return false
	}
	return slices.ContainsFunc(r.places, func(p place) bool {
		if p.mode != held || int(p.home) >= len(r.nodes) {
			return false
		}
		home := r.nodes[p.home]
		return home != r.Self && r.roster.Status(home) == membership.Up
	})
}

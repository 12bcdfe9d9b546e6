package core

import (
	"slices"
	"time"
)

// RefreshHomes asks the coordinator for the homes of shards whose hosts are suspected or have
// failed, even if the region has a home cached. This is needed because the coordinator may free a
// shard while its host is still a member, and places a free shard when a region asks for it.
func (r *Region) RefreshHomes(now time.Time, shards []uint32) {
	var known []uint32
	for _, s := range shards {
		if r.places[s].mode == open {
			known = append(known, s)
		} else {
			r.Want(now, s)
		}
	}
	if !r.registered {
		return
	}
	for some := range slices.Chunk(known, maxAsk) {
		r.ask(some)
	}
}

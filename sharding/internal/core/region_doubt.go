package core

import (
	"slices"
	"time"
)

// Doubt says that messages wait for the next homes of shards whose hosts are in trouble. The coordinator places a shard when
// somebody asks for it, and may free a shard while its host is still a member. So the region asks although it knows a home.
func (r *Region) Doubt(now time.Time, shards []uint32) {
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

package host

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding/internal/move"
)

// lingerGroup is the state of an entity set that has left its route. The route's lock guards it.
type lingerGroup struct {
	collector   actor.PID   // the region of the shard's latest host
	collectorAt actor.Epoch // that host's grant
	answering   bool        // messages are on their way to the collector, and no answer may overtake them
	activeAt    time.Time   // when an entity last ran, or the collector was last heard
	heardAt     time.Time   // when the collector was last heard, or the remnant began
}

const (
	// askFormerHostsEvery is how often a host asks the remnants of its shards.
	askFormerHostsEvery = time.Second
	// orphanedAfter is how long a remnant must have heard of no host before it counts on none.
	orphanedAfter = 2 * askFormerHostsEvery
)

// hasCollector reports whether a host has asked the remnant lately. r may be nil.
func (r *lingerGroup) hasCollector(now time.Time) bool {
	return r != nil && !r.collector.IsZero() && now.Sub(r.heardAt) < orphanedAfter
}

// entityMove is the move of one entity.
type entityMove struct {
	move.Entity
	// unexamined says that a message which a forced move may admit has been buffered since the entity was last served. An
	// entity that works in steps is served at each step, which must not cost a pass over a long buffer.
	unexamined bool
}

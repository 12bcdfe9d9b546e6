package remember

import (
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// entitySet is which entities of a shard run, as nodes share it. Nodes merge sets, so a set can only
// grow, until the host replaces it.
type entitySet struct {
	// Claimed is the epoch of the newest host.
	Claimed actor.Epoch `msgpack:"c"`
	// Epoch is that of the host that has written Entities, and Version how often it has replaced
	// them. A later pair replaces an earlier one, so what a former host still writes has no effect.
	Epoch   actor.Epoch `msgpack:"e"`
	Version uint64      `msgpack:"v"`
	// Entities has how often an entity has started or stopped: it runs if the number is odd.
	Entities map[string]uint64 `msgpack:"n"`
}

func (r entitySet) Merge(o entitySet) entitySet {
	claimed := r.Claimed
	if claimed.Older(o.Claimed) {
		claimed = o.Claimed
	}
	switch {
	case r.Epoch.Older(o.Epoch) || r.Epoch == o.Epoch && r.Version < o.Version:
		r = o
	case r.Epoch == o.Epoch && r.Version == o.Version && len(o.Entities) > 0:
		merged := maps.Clone(r.Entities)
		if merged == nil {
			merged = make(map[string]uint64, len(o.Entities))
		}
		for id, n := range o.Entities { //det:ok the larger number wins, in any order
			merged[id] = max(merged[id], n)
		}
		r.Entities = merged
	}
	r.Claimed = claimed
	return r
}

// running returns the entities that run, sorted.
func (r entitySet) running() (ids []string) {
	for id, n := range r.Entities { //det:ok sorted below
		if n%2 == 1 {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// maxStopped is how many entities that don't run an entitySet may have, besides as many as run.
const maxStopped = 1000

// change returns what is new when entities have started and stopped, or an entitySet that replaces this
// one if it has too many that don't run. running is the number of entities that run in r.
func (r entitySet) change(running int, started, stopped []string) entitySet {
	delta := entitySet{Claimed: r.Claimed, Epoch: r.Epoch, Version: r.Version, Entities: map[string]uint64{}}
	all := len(r.Entities)
	set := func(ids []string, odd uint64) {
		for _, id := range ids {
			if n := max(r.Entities[id], delta.Entities[id]); n%2 != odd {
				delta.Entities[id], running = n+1, running+int(odd)-int(n%2)
				if n == 0 {
					all++
				}
			}
		}
	}
	set(started, 1)
	set(stopped, 0)
	if all > 2*running+maxStopped {
		return r.replaced(r.Epoch, r.Merge(delta).running())
	}
	return delta
}

// replaced returns the entitySet that a host puts in place of r.
func (r entitySet) replaced(epoch actor.Epoch, running []string) entitySet {
	next := entitySet{Claimed: r.Claimed, Epoch: epoch, Version: r.Version + 1, Entities: make(map[string]uint64, len(running))}
	for _, id := range running {
		next.Entities[id] = 1
	}
	return next
}

package remember

import (
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// entitySet is a CRDT that records which entities of a shard are running. Stopped entities keep
// their entries, so the set grows until the shard's host replaces it with a new version.
type entitySet struct {
	// Claimed is the epoch of the newest host that has opened the shard.
	Claimed actor.Epoch `msgpack:"c"`
	// Epoch is the epoch of the host that wrote Entities, and Version increases each time that
	// Entities is replaced as a whole. In a merge, the set with the higher (Epoch, Version) wins,
	// so late writes of a former host have no effect.
	Epoch   actor.Epoch `msgpack:"e"`
	Version uint64      `msgpack:"v"`
	// Entities counts the starts and stops of each entity. An entity is running if its count is
	// odd.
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

// maxStopped determines when an entitySet is compacted: when its stopped entities outnumber its
// running ones by more than this.
const maxStopped = 1000

// change returns the delta to merge into r to record the started and stopped entities. If the set
// would contain too many stopped entities, it returns a compacted replacement instead. running is
// the number of running entities in r.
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

// replaced returns a new version of r, written under epoch, that contains only the entities in
// running. It supersedes r in a merge.
func (r entitySet) replaced(epoch actor.Epoch, running []string) entitySet {
	next := entitySet{Claimed: r.Claimed, Epoch: epoch, Version: r.Version + 1, Entities: make(map[string]uint64, len(running))}
	for _, id := range running {
		next.Entities[id] = 1
	}
	return next
}

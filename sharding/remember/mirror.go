package remember

import (
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata"
)

type sharedSet = ddata.Custom[entitySet]

// mirror caches the decoded entitySet of a shard. It decodes only the parts of the replicated value
// that it hasn't seen before, so the cost of a change doesn't grow with the number of entities. It
// is safe for concurrent use.
type mirror struct {
	mu      sync.Mutex
	seen    sharedSet
	set     entitySet
	running int // number of running entities in the cached set
}

// epochs returns the epoch under which the entities in c were written, and the epoch of the newest
// host that has opened the shard.
func (m *mirror) epochs(c sharedSet) (written, claimed actor.Epoch) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.follow(c)
	return m.set.Epoch, m.set.Claimed
}

// change returns c updated with the started and stopped entities. It returns c unchanged if the set
// wasn't written under epoch, or a newer host has opened the shard.
func (m *mirror) change(c sharedSet, epoch actor.Epoch, started, stopped []string) sharedSet {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.follow(c)
	if m.set.Epoch != epoch || epoch.Older(m.set.Claimed) {
		return c
	}
	if delta := m.set.change(m.running, started, stopped); len(delta.Entities) > 0 || delta.Version > m.set.Version {
		return c.Merge(delta)
	}
	return c
}

// follow updates the cached set of entities with the changes that the replicated set c has received
// since the last call. It works like [entitySet.Merge], but in place. The caller must hold m.mu.
func (m *mirror) follow(c sharedSet) {
	for part := range c.Since(m.seen) {
		header := entitySet{Claimed: part.Claimed, Epoch: part.Epoch, Version: part.Version}
		m.set = m.set.Merge(header)
		if m.set.Epoch != part.Epoch || m.set.Version != part.Version {
			continue // a newer version of the set supersedes this part
		}
		if m.set.Entities == nil {
			m.set.Entities, m.running = make(map[string]uint64, len(part.Entities)), 0
		}
		for id, n := range part.Entities { //det:ok the larger number wins, in any order
			if old := m.set.Entities[id]; n > old {
				m.set.Entities[id], m.running = n, m.running+int(n%2)-int(old%2)
			}
		}
	}
	m.seen = c
}

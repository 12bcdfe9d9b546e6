package host

import (
	"slices"
	"time"
)

// parked lists the entities whose states wait in a shard's backup although they don't run, as after a move
// or a failure. They are passivated like idle entities, the longest waiting first. The zero value is empty.
type parked struct {
	since map[string]time.Time
	queue []parkedState // oldest first; an element is outdated unless since has the same time
}

type parkedState struct {
	id    string
	since time.Time
}

func (p *parked) add(id string, now time.Time) {
	if p.since == nil {
		p.since = map[string]time.Time{}
	}
	p.since[id], p.queue = now, append(p.queue, parkedState{id, now})
}

func (p *parked) remove(id string) {
	delete(p.since, id)
	for len(p.queue) > 0 && !p.since[p.queue[0].id].Equal(p.queue[0].since) {
		p.queue = p.queue[1:]
	}
	// An entity that keeps failing would otherwise fill the queue behind an older one.
	if len(p.queue) > 2*len(p.since) {
		p.queue = slices.DeleteFunc(p.queue, func(s parkedState) bool { return !p.since[s.id].Equal(s.since) })
	}
}

// takeWhile removes and returns the oldest entities for as long as isDue returns true.
func (p *parked) takeWhile(isDue func(since time.Time) bool) (ids []string) {
	p.remove("") // no entity has this id, so it only removes outdated elements
	for len(p.queue) > 0 && isDue(p.queue[0].since) {
		ids = append(ids, p.queue[0].id)
		p.remove(p.queue[0].id)
	}
	return ids
}

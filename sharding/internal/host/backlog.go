package host

import (
	"maps"
	"slices"
)

// The backlog of a shard is what its entities haven't handled when a hand-off stops them. The backlog is older than
// the messages that the regions hold back, so it can't take their route. The former host sends it when the next host
// fetches the states, and answers once it has arrived. The next host starts no entity until then.

// takeBacklog removes and returns all messages of the entities that have a backlog. The caller holds the lock.
func (s *entitySet) takeBacklog() (all []Message) {
	for _, r := range s.sorted(func(r *record) bool {
		return slices.ContainsFunc(r.buffered, func(m Message) bool { return m.overdue })
	}) {
		all = append(all, r.buffered...)
		r.emptyBuffer()
	}
	return all
}

// mergeInherited puts the former host's backlog in front of the messages that wait for entities, and returns the
// entities that it has added. The caller holds the lock.
func (s *entitySet) mergeInherited() (added []*record) {
	byID := map[string][]Message{}
	for _, m := range s.inherited {
		byID[m.ID] = append(byID[m.ID], m)
	}
	s.inheriting, s.inherited = false, nil
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		r := s.records.get(id)
		if r == nil {
			r = s.newRecord(id)
			s.records.add(id, r)
			added = append(added, r)
		}
		r.buffered = append(byID[id], r.buffered...)
	}
	return added
}

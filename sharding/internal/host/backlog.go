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

// endInheriting merges all of the backlog. The caller holds the lock.
func (s *entitySet) endInheriting() (added []*record) {
	s.inheriting = false
	return s.mergeInherited(func(string) bool { return true })
}

// mergeInherited puts the former host's backlog in front of the messages that wait for the entities that match,
// and returns the entities that it has added. The caller holds the lock.
func (s *entitySet) mergeInherited(match func(id string) bool) (added []*record) {
	byID := map[string][]Message{}
	for _, m := range takeMatching(&s.inherited, func(m Message) bool { return match(m.ID) }) {
		byID[m.ID] = append(byID[m.ID], m)
	}
	if len(s.inherited) == 0 {
		s.inherited = nil
	}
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

// retire forgets a holder. The messages that haven't been sent to it stay here.
func (s *entitySet) retire(h *formerHost) {
	s.formerHosts = slices.DeleteFunc(slices.Clone(s.formerHosts), func(other *formerHost) bool { return other == h })
	h.queue.Hold()
	for _, m := range h.queue.Remove(nil) {
		m.mark, m.overdue = 0, true
		s.inherited = append(s.inherited, m)
	}
}

// takeHeld removes the entities that holders have, and returns their messages.
func (s *entitySet) takeHeld() (waiting []Message) {
	for _, r := range s.sorted(func(r *record) bool { return s.isHeld(r.id) }) {
		waiting = append(waiting, r.buffered...)
		r.emptyBuffer()
		s.remove(r.id)
	}
	return waiting
}

// leaveFormerHosts prepares the end of a shard that has holders. All its messages join the backlog, because the next host
// may have to forward them ahead of later messages.
func (s *entitySet) leaveFormerHosts() {
	if len(s.formerHosts) == 0 {
		return
	}
	for _, h := range s.formerHosts {
		s.retire(h)
	}
	for r := range s.records.all() {
		for i := range r.buffered {
			r.buffered[i].overdue = true
		}
	}
}

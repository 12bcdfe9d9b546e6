package host

import (
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/warm"
)

// The backlog of a shard consists of the messages that its entities hadn't handled when a hand-off
// stopped them. It is older than the messages that the nodes hold during the hand-off, so it can't
// take their route. The former host sends it when the next host fetches the warm states, and answers
// only once it has arrived. The next host starts no entity until then. The unhandled messages of a
// lingering entity follow in the same way when that entity has stopped.

// inherit buffers a message of a backlog, or returns why it can't. Once the message's entity may have
// started here, the message would arrive out of order.
func (s *entitySet) inherit(m Message) (reason actor.DropReason, fits bool) {
	if _, state := s.formerHostOf(m.ID); !s.inheriting && state != idTaken {
		return actor.DropStopped, false
	}
	m.inBacklog = true // in case the shard moves on before the entity starts
	m.exempt = true    // the former host has accepted the message, so BufferMax must not refuse it
	s.buffer.NoteProgress()
	reason, fits = s.buffer.reserve(&m, s.inherited, true)
	if fits {
		s.inherited = append(s.inherited, m)
	}
	return reason, fits
}

// inheritPart accepts a part of a former host's warm states, and returns the answer. Like a backlog,
// a state is accepted only until its entity may have started here; later it would be outdated.
func (s *entitySet) inheritPart(m StatesPart) warm.Ack {
	if !m.Lingered {
		if !s.inheriting || m.Epoch != s.previous {
			return warm.Ack{Refused: true}
		}
		return s.assembly.Add(m.Part, func(id string, state []byte) { s.states.inherit(id, state, m.Token) })
	}
	i := slices.IndexFunc(s.formerHosts, func(h *formerHost) bool { return h.Epoch == m.Epoch })
	if i < 0 {
		return warm.Ack{Refused: true}
	}
	h := s.formerHosts[i]
	if slices.ContainsFunc(m.Part.Pieces, func(p warm.Piece) bool { return h.ids[p.ID] != idTaken }) {
		return warm.Ack{Refused: true}
	}
	return h.assembly.Add(m.Part, func(id string, state []byte) { s.states.inherit(id, state, m.Token) })
}

// receivesStates reports whether the shard waits for warm states that would be lost if it stopped now.
func (s *entitySet) receivesStates() bool {
	if s.inheriting { // shard.checkFetch ends this wait, but only once the shard has its lease
		return s.leaseErr == nil
	}
	// The states of lingering entities may wait behind those of other shards, so any arrival counts.
	return slices.ContainsFunc(s.formerHosts, func(h *formerHost) bool {
		return len(h.taken) > 0 && s.now().Sub(warm.LastArrival(s.sys)) < warm.ReachablePatience && s.region.IsReachable(h.Region)
	})
}

// endInheriting distributes the whole backlog, and returns the entities that it has added for that.
func (s *entitySet) endInheriting() (added []*record) {
	s.inheriting = false
	return s.mergeInherited(func(string) bool { return true })
}

// mergeInherited puts the backlog of the matching entities in front of their buffered messages, and
// returns the entities that it has added for that.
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
			r = s.add(id)
			added = append(added, r)
		}
		r.buffered = append(byID[id], r.buffered...)
	}
	return added
}

// free compares the ids that a former host still has with those that it had before, and returns the
// ids that it has released. Those entities receive the messages that the former host has returned.
func (s *entitySet) free(h *formerHost, remaining map[string]idState) (freed []string) {
	if h.ids == nil {
		h.ids = remaining
	}
	for _, id := range slices.Sorted(maps.Keys(h.ids)) {
		if _, stays := remaining[id]; !stays {
			freed = append(freed, id)
			delete(h.ids, id)
		}
	}
	h.taken = slices.DeleteFunc(slices.Clone(h.taken), func(id string) bool { return !h.has(id) })
	if len(h.ids) == 0 {
		s.retire(h)
	}
	if len(freed) > 0 {
		s.losses.Add(warm.Incomplete, h.assembly.Close(), nil)
		s.mergeInherited(func(id string) bool { return !s.isHeld(id) })
	}
	return freed
}

// beginForwarding sends the buffered and all later messages for some lingering entities to their
// former host.
func (s *entitySet) beginForwarding(h *formerHost, ids []string) {
	if s.handOff.IsClosed() {
		return // the hand-off waits only for the messages that were forwarded before it began
	}
	var waiting []Message
	for _, id := range ids {
		if h.ids[id] != idHeld {
			continue
		}
		h.ids[id] = idForwarded
		if r := s.records.get(id); r != nil {
			waiting = append(waiting, s.remove(r)...)
		}
	}
	for i := range waiting {
		waiting[i].mark = hopsLingering
	}
	h.queue.Prepend(waiting...) // the queue has no other messages for these entities
	h.queue.Flush()
}

// retire forgets a former host. The messages that haven't been sent to it yet join the backlog.
func (s *entitySet) retire(h *formerHost) {
	s.formerHosts = slices.DeleteFunc(slices.Clone(s.formerHosts), func(other *formerHost) bool { return other == h })
	h.queue.Hold()
	for _, m := range h.queue.Remove(nil) {
		m.mark, m.inBacklog = 0, true
		s.inherited = append(s.inherited, m)
	}
}

// leaveFormerHosts prepares for the stop of a shard whose entities still linger on former hosts. All
// buffered messages join the backlog, because the next host may have to forward them ahead of later
// messages.
func (s *entitySet) leaveFormerHosts() {
	if len(s.formerHosts) == 0 {
		return
	}
	for _, h := range s.formerHosts {
		s.retire(h)
	}
	s.addToBacklog(hasMessages)
}

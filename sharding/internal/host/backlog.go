package host

import (
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/lifecycle"
	"github.com/troupe-go/troupe/internal/relay"
)

// The backlog of a shard is what its entities haven't handled when a hand-off stops them. The backlog is older than
// the messages that the regions hold back, so it can't take their route. The former host sends it when the next host
// fetches the states, and answers once it has arrived. The next host starts no entity until then.

// canFollow reports whether a message that an entity has left behind may go to the next host.
func (m Message) canFollow() bool {
	switch m.Msg.(type) {
	case lifecycle.Drain, actor.PoisonPill, actor.Kill: // they are for this incarnation
		return false
	}
	return relay.StepOf(m.From) == nil // a feed sends its record again
}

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

// AnswerFetch sends the backlog and then the states of a shard to the next host, which is the sender.
func (h *Host) AnswerFetch(ctx *actor.Context, m GetStates) {
	found, self, next := h.takeOffer(m), ctx.Self(), ctx.Sender()
	if len(found.backlog) == 0 || !m.TakesBacklog {
		h.discard(found.backlog)
		ctx.Reply(found.states)
		return
	}
	at := next.Location()
	inbox := h.inbox
	if !next.IsLocal() {
		inbox = h.sys.RefOf(actor.Location{System: at.System, Addr: at.Addr, UID: at.UID, Path: InboxRoot + h.name})
	}
	for i := range found.backlog {
		found.backlog[i].mark = hopsBacklog
	}
	h.paced.Add(1) // a leaving node waits until it has answered
	h.transfer(inbox, found.backlog).Notify(func() {
		h.soon(func() {
			actor.Receipt(inbox).Notify(func() {
				h.soon(func() {
					_ = next.TellFrom(found.states, self) // a drop is counted
					h.paced.Add(-1)
				})
			})
		})
	})
}

// transfer sends buffered messages that belong to no route, as fast as the connection takes them. It returns a latch
// that opens when all are sent.
func (h *Host) transfer(inbox actor.PID, messages []Message) (sent *actor.Latch) {
	h.transfers = slices.DeleteFunc(h.transfers, func(r *route) bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.paced == nil
	})
	sent = &actor.Latch{}
	r := &route{target: inbox, buffered: messages, paced: sent}
	h.transfers = append(h.transfers, r)
	h.paced.Add(1)
	r.mu.Lock()
	defer r.mu.Unlock()
	h.pace(r)
	return sent
}

// inherit takes a message of the former host's backlog. Once entities run, that message would come out of order.
func (t *Table) inherit(m Message) error {
	reason, fits := actor.DropStopped, false
	if shard, err := t.ShardOf(m.ID); err == nil {
		t.withHosted(shard, func(s *entitySet) {
			if !s.inheriting {
				return
			}
			m.overdue = true // in case the shard moves on before the entity starts
			if reason, fits = t.reserve(&m, s.inherited, false); fits {
				s.inherited = append(s.inherited, m)
			}
		})
	}
	if !fits {
		return t.drop(m, reason)
	}
	return nil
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

// startInherited makes the entities start for which the former host has sent messages.
func (sh *shard) startInherited() {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	added := sh.mergeInherited()
	sh.deferred = append(sh.deferred, added...)
	if sh.policy != nil {
		for _, r := range added {
			sh.makeRoom(r.id, r)
		}
	}
}

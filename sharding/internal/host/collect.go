package host

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/forward"
)

// The host of a shard collects the entities of a remnant with one request, which it may repeat. The answer names all
// ids that the remnant still has. A remnant never gains an id, so an id that any answer omits is free.

// release takes the lock, and removes the entities that a request takes. It reports false if the request is outdated, or
// its answer could overtake an earlier backlog.
func (s *entitySet) release(m Collect, collector actor.PID, now time.Time) (answer Lingering, backlog []Message, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	state := s.lingerGroup
	if m.By.Older(state.collectorAt) || state.answering {
		return answer, nil, false
	}
	state.collector, state.collectorAt, state.activeAt, state.answering = collector, m.By, now, true
	state.heardAt = now
	var taken, done []string
	for _, id := range m.Take {
		r := s.records.get(id)
		if r == nil || !r.pid.IsZero() {
			continue
		}
		taken, backlog = append(taken, id), append(backlog, r.buffered...)
		if r.done {
			done = append(done, id)
		}
		r.emptyBuffer()
		s.remove(id)
	}
	answer = s.describe()
	answer.Done, answer.States = done, s.states.takeOf(taken)
	return answer, backlog, true
}

// describe returns the ids of a remnant.
func (s *entitySet) describe() Lingering {
	return Lingering{
		Shard: s.number, Epoch: s.epoch,
		Working:   s.ids(func(r *record) bool { return !r.pid.IsZero() && !s.mover.moveOf(r).IsAnnounced() }),
		Answering: s.ids(func(r *record) bool { return !r.pid.IsZero() && s.mover.moveOf(r).IsAnnounced() }),
		Ended:     s.ids(func(r *record) bool { return r.pid.IsZero() }),
	}
}

// LingerGroupChanged tells the collector of a remnant what has changed, or stops a remnant that has none left.
func (h *Host) LingerGroupChanged(ctx *actor.Context, pid actor.PID) {
	at := h.shards[pid]
	if at == nil {
		return
	}
	s := at.set
	s.mu.Lock()
	news, collector, answering := s.describe(), s.lingerGroup.collector, s.lingerGroup.answering
	s.mu.Unlock()
	switch {
	case answering:
	case news.isEmpty():
		ctx.Stop(pid)
	case !collector.IsZero():
		ctx.Tell(collector, news)
	}
}

// AnswerCollect answers the sender, which is the region of the shard's host.
func (h *Host) AnswerCollect(ctx *actor.Context, m Collect) {
	if int(m.Shard) >= len(h.routes) {
		return
	}
	self, collector := ctx.Self(), ctx.Sender()
	at := h.shards[h.routes[m.Shard].lingerGroupActor(m.Epoch)]
	if at == nil {
		ctx.Tell(collector, Lingering{Shard: m.Shard, Epoch: m.Epoch})
		return
	}
	s := at.set
	answer, backlog, ok := s.release(m, collector, ctx.Now())
	if !ok {
		return
	}
	answered := func() {
		s.mu.Lock()
		s.lingerGroup.answering = false
		s.mu.Unlock()
	}
	finish := func() {
		_ = collector.TellFrom(answer, self) // a drop is counted
		if !answer.isEmpty() {
			answered()
			return
		}
		forward.AfterReceipt(h.sys, collector, func() { // the coordinator's news of the end must not overtake the states
			answered()
			h.region.LingerGroupChanged(s.pid)
		})
	}
	if len(backlog) == 0 {
		finish()
		return
	}
	h.sendBacklog(collector, backlog, finish)
}

package host

import (
	"path"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/crashloop"
	"github.com/troupe-go/troupe/internal/local/errclass/clusterclass"
	"github.com/troupe-go/troupe/internal/local/relay"
)

// Hold buffers the messages of this node for a shard from now on. When it returns, all earlier
// ones have been sent, or are still buffered.
func (t *Table) Hold(shard uint32) {
	r := &t.routes[shard]
	r.mu.Lock()
	if r.bridge.room.holds && !r.bridge.room.repeats && r.queue.Len() > 0 {
		r.bridge.owedTo = r.target
	}
	r.open, r.target, r.former = false, actor.PID{}, r.target
	t.endDeferral(r)
	if r.queue.IsPaced() {
		r.since = t.sys.Clock().Now()
	}
	r.queue.Hold()
	r.bridge.room.holds = false
	r.mu.Unlock()
	r.sending.Lock() // waits for the senders
	defer r.sending.Unlock()
}

// Open sends the buffered messages to the target, or to the hosted shard if the target is
// zero. Later messages follow directly.
func (t *Table) Open(shard uint32, target actor.PID) {
	r := &t.routes[shard]
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.passed > 0 {
		t.deferOpen(r, target)
		return
	}
	t.open(r, target)
}

// open is Open for a caller that holds the lock.
func (t *Table) open(r *route, target actor.PID) {
	t.endDeferral(r)
	here := target.IsZero()
	if r.closed || here && r.local == nil {
		return // the shard has just ended; the region will hear of it
	}
	r.open, r.target = true, target
	if here {
		r.local.admitted = true
	}
	if r.queue.Len() > 0 && !r.queue.IsPaced() {
		t.counters.homes.Add(1)
		t.counters.findingHomes.Add(int64(t.sys.Clock().Now().Sub(r.since)))
	}
	t.stall.Reset()
	if !here {
		t.dropAfterLeaseLoss(r)
	}
	r.bridge.leadTo(t.failing.peerAt(target))
	t.flow(r)
}

// RecordLeaseLoss says that the lease of a hosted shard has ended.
func (t *Table) RecordLeaseLoss(shard uint32) {
	r := &t.routes[shard]
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leaseLoss = leaseLoss{at: t.sys.Clock().Now(), homeless: true}
}

// dropAfterLeaseLoss drops the buffered messages of other nodes after a forfeiture, however long they have waited. The caller
// holds the lock.
func (t *Table) dropAfterLeaseLoss(r *route) {
	if !r.leaseLoss.homeless && !r.leaseLoss.lasts(t.sys.Clock()) {
		return
	}
	r.leaseLoss.homeless = false
	if late := r.queue.Remove(func(m Message) bool { return m.hops > 0 }); len(late) > 0 {
		t.soon(func() { t.discard(late) })
	}
}

// Close drops all messages for a shard permanently.
func (t *Table) Close(shard uint32) {
	r := &t.routes[shard]
	r.mu.Lock()
	r.open, r.closed, r.bridge.room.holds = false, true, false
	r.queue.Hold()
	waiting := r.queue.Remove(nil)
	r.mu.Unlock()
	t.discard(waiting)
}

// Exclude makes the table refuse all messages without a home, including the buffered ones;
// with nil it ends that.
func (t *Table) Exclude(why error) {
	if why == nil {
		t.excluded.Store(nil)
		return
	}
	t.excluded.Store(&why)
	for i := range t.routes {
		r := &t.routes[i]
		r.mu.Lock()
		waiting := r.queue.Remove(nil)
		r.mu.Unlock()
		t.refuseAll(waiting, why)
	}
}

// newEntitySet returns an empty set for a shard. It gets no messages before attach.
func (t *Table) newEntitySet(h home) *entitySet {
	h.reads, h.gate = &t.reads, t.gate
	s := &entitySet{home: h, buffer: &t.buffer, counters: &t.counters, starts: &t.starts, pacer: t.pacer, capacity: t.capacity, mu: &t.routes[h.number].mu}
	s.visitor, s.guard = t.visitor, crashloop.Of(t.sys)
	s.tookOver = s.guard.OnAlert()
	s.observer, s.idle = s, idleClock{next: 2}
	s.newInlet = func(id string) *relay.Inlet { return t.newInlet(h.number, s.pid, id) }
	return s
}

// newInlet returns the inlet through which feeds reach an entity. Its records take the path of all messages.
// The inlet may outlive the shard's actor.
func (t *Table) newInlet(shard uint32, shardActor actor.PID, id string) *relay.Inlet {
	var at *record
	return relay.NewInlet(t.sys, relay.Entity{
		Blameless: func(err error) bool { return clusterclass.Of(err).Blameless() },
		Type:      t.name, ID: id,
		Runs: func(pid actor.PID) bool { // an entity's path is region/shard/id
			below, inRegion := strings.CutPrefix(pid.Path(), path.Dir(shardActor.Path())+"/")
			names := strings.SplitN(below, "/", 3)
			return inRegion && len(names) > 1 && names[1] == Escape(id)
		},
		Send: func(msg any, from actor.PID) error {
			m := Message{ID: id, Msg: msg, From: from, AtOnce: true}
			if lingers, err := t.offerToLingerGroup(shard, m); lingers {
				return err
			}
			return t.deliverTo(shard, nil, m, &at)
		},
	})
}

// attach puts a shard into its route. Messages only reach the shard after Open has delivered
// those that have waited for it.
func (t *Table) attach(s *entitySet) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t.routes[s.number].local = s
	t.routes[s.number].leaseLoss = leaseLoss{}
}

// quiesce buffers the messages for a hosted shard, because the shard is stopping.
func (t *Table) quiesce(shard uint32) *entitySet {
	r := &t.routes[shard]
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.local != nil {
		r.local.stopping = true
	}
	r.open = false
	return r.local
}

// resume lets a shard continue that was supposed to stop. New messages only reach the
// shard after Open has delivered those that have waited.
func (t *Table) resume(shard uint32) *entitySet {
	r := &t.routes[shard]
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.local != nil {
		r.local.stopping, r.local.admitted = false, false
	}
	return r.local
}

// detach takes a stopped shard out of its route. The messages that have waited for its
// entities now wait for the shard, in front of later ones.
func (t *Table) detach(s *entitySet) {
	r := &t.routes[s.number]
	r.mu.Lock()
	if r.local != s {
		r.mu.Unlock()
		return
	}
	r.local = nil
	r.open = r.open && !r.target.IsZero()
	s.leaveFormerHosts()
	s.endInheriting()
	if !r.closed {
		s.backlog = s.takeBacklog()
	}
	waiting := s.takeBuffered()
	if t.capacity != nil {
		t.capacity.releaseAll(&s.home)
	}
	s.dropPolicy()
	s.records = records{}                    // refs may cache a record, and with it the set
	lost := r.closed || r.leaseLoss.homeless // a message from a mailbox no longer says which node has sent it
	if !lost {
		if r.queue.Len() == 0 {
			r.since = t.sys.Clock().Now()
		}
		r.queue.Prepend(waiting...)
	}
	r.mu.Unlock()
	if lost {
		t.discard(waiting)
	}
}

// withHosted calls f under the route's lock if this node hosts the shard.
func (t *Table) withHosted(shard uint32, f func(s *entitySet)) {
	r := &t.routes[shard]
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.local != nil {
		f(r.local)
	}
}

// evictAny stops one entity of this node, preferably in a shard that has had no message lately.
func (t *Table) evictAny() {
	for range 2 * len(t.routes) {
		evicted := false
		t.withHosted(t.evictFrom.Add(1)%uint32(len(t.routes)), func(s *entitySet) {
			evicted, s.touched = !s.touched && s.evictOldest(), false
		})
		if evicted {
			return
		}
	}
}

// relayAnswer returns a ref that passes the answer on to an asker, and counts the ask in r.passed until then. The
// caller holds the lock.
func (t *Table) relayAnswer(r *route, ask actor.PID) actor.PID {
	r.passed++
	deadline, _ := actor.AskDeadline(ask)
	promise := t.sys.Promise(max(deadline.Sub(t.sys.Clock().Now()), time.Millisecond), func(answer any, err error) {
		if err != nil {
			answer = actor.Failure{Err: err}
		}
		if err == nil || t.sys.Clock().Now().Before(deadline) { // else the asker has timed out too
			_ = ask.TellFrom(answer, actor.PID{}) // a drop is counted
		}
		t.soon(func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.passed--
			if r.passed == 0 && r.deferred != nil {
				t.open(r, *r.deferred)
			}
		})
	})
	asker.StandIn(t.sys, promise, ask)
	return promise.PID()
}

// maxDeferOpen is how long a route waits for the answers to passed asks. An entity may answer much later, or never.
const maxDeferOpen = 2 * time.Second

// deferOpen opens a route when the passed asks are answered. A shard that had stopped already forwards those to its
// next host, and later messages must not overtake them. The caller holds the lock.
func (t *Table) deferOpen(r *route, target actor.PID) {
	t.endDeferral(r)
	r.deferred = &target
	t.gauges.Paced.Add(1) // a leaving node waits
	t.sys.Clock().AfterFunc(maxDeferOpen, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.deferred == &target {
			t.open(r, target)
		}
	})
}

// endDeferral forgets a deferred Open. The caller holds the lock.
func (t *Table) endDeferral(r *route) {
	if r.deferred != nil {
		r.deferred = nil
		t.gauges.Paced.Add(-1)
	}
}

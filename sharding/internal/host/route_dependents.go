package host

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// A shard that is being handed off accepts no more messages, and waits for the open asks of its
// entities. If such an ask is for another shard that is being handed off, both would wait until the
// ask times out. So these shards still serve the asks of each other's entities, which are called
// dependents. This file takes their asks out of routes that are otherwise held.

// takeAsksForFormerHost removes the asks of this node's dependents from a held route, together with
// the earlier messages for the same entities, and returns the inbox to send them to. handsOff
// reports whether a node is still handing off the shard.
func (r *route) takeAsksForFormerHost(handsOff func(shard uint32, home membership.Node) bool) (inbox actor.PID, taken []Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.state != routeOpen && !r.former.IsZero() && r.queue.Len() > 0 && handsOff(r.shard, nodeOf(r.former)) {
		taken = r.takeUpToLocked(r.stoppingShards.hasAsked)
	}
	for i, m := range taken {
		if r.stoppingShards.hasAsked(m) {
			taken[i].mark, taken[i].From = hopsDependent, r.relayAnswerLocked(m.From)
		}
	}
	return r.former, taken
}

// takeUpToLocked removes and returns the queued messages that match, together with the earlier
// messages for the same entities. It leaves all messages of an entity in the queue if one of those
// can't be put directly into a mailbox.
func (r *route) takeUpToLocked(match func(Message) bool) []Message {
	last := map[string]int{} // the position of each entity's last matching message, counted from 1
	waiting := r.queue.Messages()
	for i, m := range waiting {
		if match(m) {
			last[m.ID] = i + 1
		}
	}
	for i, m := range waiting {
		if i < last[m.ID] && !m.isPlain() {
			delete(last, m.ID)
		}
	}
	position := 0
	return r.queue.Remove(func(m Message) bool {
		position++
		return position <= last[m.ID] && m.ticket().Pass() // an expired ask is dropped when the route opens
	})
}

// relayAnswerLocked returns a ref that passes its answer on to ask. Until then, the ask is counted
// in passedAsks.
func (r *route) relayAnswerLocked(ask actor.PID) actor.PID {
	r.passedAsks++
	deadline, _ := actor.AskDeadline(ask)
	promise := r.sys.Promise(max(deadline.Sub(r.now()), time.Millisecond), func(answer any, err error) {
		if err != nil {
			answer = actor.Failure{Err: err}
		}
		if err == nil || r.now().Before(deadline) { // otherwise the asker has timed out too
			_ = ask.TellFrom(answer, actor.PID{}) // a drop is counted
		}
		r.soon(r.endPassedAsk)
	})
	ref.StandIn(r.sys, promise, ask)
	return promise.PID()
}

func (r *route) endPassedAsk() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.passedAsks--
	if r.passedAsks == 0 && r.deferred != nil {
		r.openLocked(*r.deferred)
	}
}

// serveDependents delivers the asks of dependents to the hosted shard s, each behind the earlier
// messages for its entity. It returns the entities that have to start for such an ask.
func (r *route) serveDependents(s *entitySet) []*record {
	r.mu.Lock()
	defer r.mu.Unlock()
	var taken []Message
	if s.handOff.IsClosed() {
		taken = r.takeUpToLocked(func(m Message) bool { return r.stoppingShards.waitsFor(m) && !s.mayBeHeld(m.ID) })
	}
	return s.serveDependents(taken)
}

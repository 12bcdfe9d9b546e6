package host

import (
	"cmp"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// RouteState describes the route of a shard.
type RouteState struct {
	Closed, Open bool
	Target       actor.PID // the inbox to which messages go; zero if they stay on this node
	Buffered     int

	// The remaining fields are zero unless this node hosts the shard.
	Hosted, Stopping, WaitsForLease bool
	Entities                        int
	Epoch                           actor.Epoch
}

func (r *route) describe() RouteState {
	r.mu.Lock()
	defer r.mu.Unlock()
	state := RouteState{Closed: r.state == routeClosed, Open: r.state == routeOpen, Target: r.target, Buffered: r.queue.Len()}
	if s := r.local; s != nil {
		state.Hosted, state.Stopping, state.WaitsForLease = true, s.handOff.IsClosed(), !s.mayRun()
		state.Entities, state.Epoch = s.records.len(), s.epoch
	}
	return state
}

// explain returns why the messages for an entity wait on this node, or else where they go next.
func (r *route) explain(id string) (next actor.PID, cause error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.local == nil && r.state == routeOpen:
		return r.target, nil
	case r.local == nil && r.queue.Len() == 0:
		return next, nil
	case r.local == nil:
		return next, cmp.Or(r.region.WhyNoHome(), fmt.Errorf("shard %d of %q has no home yet: it is moving, its host has died, or no node can host it", r.shard, r.name))
	case r.local.handOff.IsClosed() || r.state != routeOpen:
		return next, fmt.Errorf("shard %d of %q is being handed off", r.shard, r.name)
	}
	return r.local.explain(id)
}

// refusal is a group of asks that are to fail for the same cause.
type refusal struct {
	asks  []Message
	cause error
}

// takeLateAsks removes the asks from other nodes that wait because of some fault, and that time out
// before a given time. noHome is the reason why shards can't get a home at present, or nil.
func (r *route) takeLateAsks(before time.Time, noHome error) (late []refusal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	expires := func(before time.Time) func(Message) bool {
		return func(m Message) bool {
			deadline, known := actor.AskDeadline(m.From)
			return known && !m.From.IsLocal() && deadline.Before(before)
		}
	}
	s := r.local
	if s == nil && noHome != nil {
		return []refusal{{r.queue.Remove(expires(before)), noHome}}
	}
	if s == nil || s.shardObstacle() == nil && !r.now().Before(s.backoffEnd) {
		return nil
	}
	for _, e := range s.sorted(hasMessages) {
		if cause := s.obstacle(e); cause != nil {
			limit := before
			if end := e.backoffEnd(); !end.IsZero() && end.Before(limit) {
				limit = end // an ask that outlasts the backoff may still be answered
			}
			late = append(late, refusal{takeMatching(&e.buffered, expires(limit)), cause})
		}
	}
	return late
}

package sharding

import (
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/sharding/internal/core"
)

// On a slow link, transferring the messages of a hand-off can take longer than its timeouts. This
// file extends the timeouts of a leaving node, and of blocked senders, for as long as data is
// flowing.

// noteHandOff treats m as a sign of progress, which extends the timeouts of blocked senders and of
// a leaving node. The coordinator repeats BeginHandOff for as long as it waits for the regions'
// confirmations.
func (r *region) noteHandOff(now time.Time, m core.BeginHandOff) {
	r.host.NoteProgress()
	switch {
	case m.Owner != r.self:
		r.heldAt = now
	case m.Term == r.handOff.Term && m.ID <= r.handOff.ID:
		r.leaves.Moved()
	default:
		r.handOff = m
	}
}

// noteTransit checks whether the data of a hand-off is still being sent or received, and if so
// extends the timeouts that depend on it. It is called at each tick.
func (r *region) noteTransit(now time.Time) {
	if now.Sub(r.heldAt) < r.config.HandOffTimeout {
		r.host.NoteProgress() // senders wait while the entities of another node finish their work
	}
	if r.departures.Changed(forward.DeparturesOf(r.sys).Load()) && r.host.IsPacing() {
		r.leaves.Moved()
	}
	if r.leaves.Waiting() && r.host.ReceivesStates() { // that wait has its own timeout
		r.leaves.Moved()
	}
	if !r.core.AwaitsMarkers(now) || !r.leaves.Waiting() {
		return
	}
	if r.arrivals == nil {
		r.arrivals = map[membership.Node]*forward.Progress{}
	}
	for _, m := range r.cluster.State().Members() {
		if r.arrivals[m.Node] == nil {
			r.arrivals[m.Node] = &forward.Progress{}
		}
		if r.arrivals[m.Node].Changed(access.Direct.Arrivals(r.regionAt(m.Node))) {
			r.core.Arriving(m.Node)
		}
	}
}

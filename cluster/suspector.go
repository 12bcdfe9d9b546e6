package cluster

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
	"github.com/troupe-go/troupe/internal/failure/crashloop"
	"github.com/troupe-go/troupe/remote"
)

// Local messages for the heartbeat actor, which also passes them to its [suspector].
type (
	// viewChanged gives the heartbeat actor the current view.
	viewChanged struct{ view membership.View }
	beatDue     struct{}
	reapDue     struct{}
)

// MarkIdlePoll lets troupetest postpone this message while the node is idle.
func (beatDue) MarkIdlePoll() {}

// MarkIdlePoll lets troupetest postpone this message while the node is idle.
func (reapDue) MarkIdlePoll() {}

// suspector drives a [suspicionState] within the turns of the heartbeat actor, and publishes the
// set of suspected members to the other components of this node.
type suspector struct {
	c     *Cluster
	state *suspicionState
	board *suspicion.Board
	guard *crashloop.Guard
}

func newSuspector(c *Cluster, cfg Heartbeat, heartbeats actor.PID) suspector {
	actor.Subscribe[remote.ConnectionLost](c.sys, heartbeats)
	actor.Subscribe[remote.NotConnected](c.sys, heartbeats)
	return suspector{c: c, state: newSuspicionState(cfg), board: suspicion.Of(c.sys), guard: crashloop.Of(c.sys)}
}

// receive updates and publishes the set of suspected members. The heartbeat actor calls it first
// for every message. It returns true if msg needs no further handling by that actor.
func (s suspector) receive(now time.Time, msg any, heartbeats *heartbeatState) (taken bool) {
	switch m := msg.(type) {
	case remote.ConnectionLost:
		s.state.broke(now, membership.Node{Addr: m.Addr, UID: m.UID})
		taken = true
	case remote.NotConnected:
		s.state.unconnected(now, m.Addr)
		taken = true
	case heartbeat:
		s.state.heartbeatReceived(now, m.From)
	case heartbeatAck:
		taken = isCheck(m.Seq)
		if m.Seq == probeSeq || !s.state.answered(m.From, m.Seq) {
			return taken
		}
	case viewChanged:
		s.state.setView(now, m.view)
	case beatDue:
		s.state.round(now, heartbeats.active(), s.trafficOf)
	case reapDue:
		s.state.reap(now)
	}
	suspects := s.state.suspects()
	s.guard.SetSuspects(suspects)
	s.board.Publish(suspects)
	for _, check := range s.state.takeChecks() {
		s.c.refTo(check.to, heartbeatPath).Tell(heartbeat{s.c.self, check.seq})
	}
	return taken
}

func (s suspector) trafficOf(n membership.Node) traffic {
	at := s.c.refTo(n, heartbeatPath)
	return traffic{sent: access.System(s.c.sys).Refs.Enqueued(at), arrived: access.Direct.Arrivals(at)}
}

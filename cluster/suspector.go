package cluster

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/crashloop"
	"github.com/troupe-go/troupe/remote"
)

// Messages of the heartbeat actor that the suspector sees too.
type (
	// viewChanged gives the heartbeat actor the current view.
	viewChanged struct{ view membership.View }
	beatDue     struct{}
	reapDue     struct{}
)

// suspector drives a [suspicionState] on the turn of the heartbeat actor, and publishes the suspects.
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

// receive sees every message of the heartbeat actor, and reports whether the message concerns only suspicion.
func (s suspector) receive(now time.Time, msg any, heartbeats *heartbeatState) (taken bool) {
	switch m := msg.(type) {
	case remote.ConnectionLost:
		s.state.broke(now, membership.Node{Addr: m.Addr, UID: m.UID})
		taken = true
	case remote.NotConnected:
		s.state.unconnected(now, m.Addr)
		taken = true
	case heartbeat:
		s.state.greeted(now, m.From)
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
	return traffic{sent: access.System(s.c.sys).Refs.Enqueued(at), arrived: actor.Arrivals(at)}
}

package bootstrap

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/bootstrap/internal/core"
	"github.com/troupe-go/troupe/internal/gossip"
)

// surveyEvery is the interval between surveys. In a survey, the leader probes all contact points to
// find a second cluster with the same name. Two clusters that were formed through discovery share
// no seed node, so they would otherwise never notice each other.
const surveyEvery = 10 * time.Second

// beginSurvey reports whether this node is the leader and is due to search for a second cluster. If
// so, it also sets the time of the next search.
func (s *discoverer) beginSurvey(now time.Time) bool {
	v := s.b.cl.State()
	if leader, ok := v.Leader(); !ok || leader.Node != v.Self || s.b.cl.Ended().IsOpen() || now.Before(s.surveyAt) {
		return false
	}
	s.surveyAt = now.Add(surveyEvery)
	return true
}

// survey probes all contact points in search of a second cluster. If a node is a member of a
// cluster with this name, but isn't in this node's view, survey reports it to the membership
// protocol.
func (s *discoverer) survey(ctx *actor.Context) {
	cl := s.b.cl
	for _, addr := range s.core.Points(ctx.Now()) {
		actor.Go(ctx, func(work context.Context) (core.Answer, error) {
			return s.b.ask(work, addr, "")
		}, func(a core.Answer, err error) {
			if _, known := cl.State().Member(a.Node); err == nil && a.Member && a.Cluster == cl.Scope() && !known {
				cl.AdminRef(cl.Self().Addr).PID().Tell(gossip.Discovered{Node: a.Node})
			}
		})
	}
}

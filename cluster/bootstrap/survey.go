package bootstrap

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/bootstrap/internal/core"
	"github.com/troupe-go/troupe/cluster/membership"
)

// surveyEvery is the time between two surveys, in which the leader of a cluster looks for another cluster
// of its name. Two clusters that discovery has formed share no seed, so they would otherwise never meet.
const surveyEvery = 10 * time.Second

// beginSurvey reports whether this node has to begin a survey now.
func (s *discoverer) beginSurvey(now time.Time) bool {
	v := s.b.cl.State()
	if leader, ok := v.Leader(); !ok || leader.Node != v.Self || s.b.cl.Ended().IsOpen() || now.Before(s.surveyAt) {
		return false
	}
	s.surveyAt = now.Add(surveyEvery)
	return true
}

// survey probes all contact points, and tells the membership protocol about the members of clusters with this name.
func (s *discoverer) survey(ctx *actor.Context) {
	cl := s.b.cl
	for _, addr := range s.core.Points(ctx.Now()) {
		actor.Go(ctx, func(work context.Context) (core.Answer, error) {
			return s.b.ask(work, addr, "")
		}, func(a core.Answer, err error) {
			if _, known := cl.State().Member(a.Node); err == nil && a.Member && a.Cluster == cl.Scope() && !known {
				cl.AdminRef(cl.Self().Addr).PID().Tell(membership.Discovered{Node: a.Node})
			}
		})
	}
}

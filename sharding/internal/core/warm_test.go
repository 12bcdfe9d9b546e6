package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/roster"
)

func TestOnlyTheNextGrantNamesTheFormerHostWithStates(t *testing.T) {
	s := newStaleCoordinator(t)
	stopped := func(n Node, g Grant, warm bool) []HostShard {
		return sends[HostShard](s.gets(Stopped{Header: s.at(n, 2), Grant: g, Warm: warm}))
	}
	next := stopped(s.b, grant(1), true)[0]
	require.Equal(t, Home{Shard: 1, Node: s.b, Epoch: grant(1).Epoch}, next.Former)

	host := s.home().node
	s.gets(Started{Header: s.at(host, 2), Grant: next.Grant})
	require.Empty(t, stopped(s.b, grant(1), true), "a late repeat")
	require.Zero(t, stopped(host, next.Grant, false)[0].Former, "the states of the first grant are stale by now")
}

func TestAGrantThatWasNeverUsedPassesTheFormerHostOn(t *testing.T) {
	s := newStaleCoordinator(t)
	next := sends[HostShard](s.gets(Stopped{Header: s.at(s.b, 2), Grant: grant(1), Warm: true}))[0]
	after := sends[HostShard](s.gets(Stopped{Header: s.at(s.home().node, 2), Grant: next.Grant, Unused: true}))[0]
	require.NotEqual(t, next.Grant, after.Grant)
	require.Equal(t, Home{Shard: 1, Node: s.b, Epoch: grant(1).Epoch}, after.Former)
}

func TestARegistrationReplacesALostReportOfOfferedStates(t *testing.T) {
	s := newStaleCoordinator(t)
	grants := sends[HostShard](s.gets(Register{Header: s.at(s.b, 2), Shards: s.Shards, Offers: []Grant{grant(1)}}))
	require.Len(t, grants, 1)
	require.Equal(t, homeOf(s.b, grant(1)), grants[0].Former)
}

func TestANewCoordinatorSendsTheNextHostToTheLatestOffer(t *testing.T) {
	older, newer := Grant{Shard: 5, Epoch: grant(1).Epoch}, Grant{Shard: 5, Epoch: grant(2).Epoch}
	for name, row := range map[string]struct {
		atA, atB Register
		former   func(a, b Node) []Home
	}{
		"one offer":          {Register{}, Register{Offers: []Grant{older}}, func(_, b Node) []Home { return []Home{homeOf(b, older)} }},
		"the newer is first": {Register{Offers: []Grant{newer}}, Register{Offers: []Grant{older}}, func(a, _ Node) []Home { return []Home{homeOf(a, newer)} }},
		"the newer is last":  {Register{Offers: []Grant{older}}, Register{Offers: []Grant{newer}}, func(_, b Node) []Home { return []Home{homeOf(b, newer)} }},
		"the shard runs":     {Register{Hosted: []Hosted{{Grant: newer}}}, Register{Offers: []Grant{older}}, func(_, _ Node) []Home { return nil }},
	} {
		t.Run(name, func(t *testing.T) {
			s, a, b := newRecoveringScene(t)
			row.atA.Header, row.atA.Shards, row.atB.Header, row.atB.Shards = s.from(a), s.Shards, s.from(b), s.Shards
			require.Empty(t, sends[HostShard](s.gets(row.atA)), "the other host may run the shard")
			var formers []Home
			for _, m := range sends[HostShard](s.gets(row.atB)) {
				formers = append(formers, m.Former)
			}
			require.True(t, s.Active())
			require.Equal(t, row.former(a, b), formers)
		})
	}
}

func TestAShardThatStopsWithStatesBeforeTheCoordinatorIsActiveGetsAHost(t *testing.T) {
	s, a, b := newRecoveringScene(t)
	s.hosts(b, 0)
	s.gets(Stopped{Header: s.from(b), Grant: Grant{Epoch: grant(1).Epoch}, Warm: true})
	grants := sends[HostShard](s.hosts(a))
	require.Len(t, grants, 1)
	require.Equal(t, Home{Node: b, Epoch: grant(1).Epoch}, grants[0].Former)
}

// newRecoveringScene returns a new coordinator that waits for the regions of a and b.
func newRecoveringScene(t *testing.T) (s *scene, a, b Node) {
	a, b = Node{Addr: "a:1", UID: 1}, Node{Addr: "b:1", UID: 2}
	s = newScene(t, roster.New("", a), a)
	s.see([]membership.Member{{Node: a, Status: membership.Up, UpNumber: 1}, {Node: b, Status: membership.Up, UpNumber: 2}})
	s.after(time.Minute)
	return s, a, b
}

package core

import (
	"testing"

	"github.com/stretchr/testify/require"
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

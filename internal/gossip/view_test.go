package gossip

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
)

func TestAPublicViewLeadsBackToItsState(t *testing.T) {
	s := parse(t, "a:up* b:up c:down|a-b").without(node("c"), 1)
	require.True(t, StateOf(ViewOf(s, node("a")).View.State).equal(s))
	require.True(t, StateOf(membership.Assemble(7, nil)).IsZero())
}

func TestViewsShareTheirMembersWhileOnlyTheSeenTableChanges(t *testing.T) {
	first := ViewOf(parse(t, "a:up* b:up"), node("a"))
	seen := newView(first.seenBy(node("b")), first.Self, nil, first)
	require.True(t, same(first.Members(), seen.Members()))
	require.Equal(t, []bool{false, true}, []bool{first.Converged(), seen.Converged()})

	grown := newView(seen.with(Member{Node: node("c"), Status: membership.Joining}), first.Self, nil, seen)
	require.Len(t, grown.Members(), 3)
	require.Len(t, seen.Members(), 2)
}

// Heartbeats and messages between zones read a view each time.
func TestReadingAViewDoesNotAllocate(t *testing.T) {
	v, b := ViewOf(parse(t, "a:up* b:up"), node("a")).View, node("b")
	require.Zero(t, testing.AllocsPerRun(10, func() {
		StateOf(v.State).Buried(b)
		membership.Zone{State: v.State}.View().Member(b)
		Diff(v, v)
	}))
}

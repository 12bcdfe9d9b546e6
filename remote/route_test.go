package remote

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// TestOrdinaryLanes: a pair always has the same lane, whether or not its refs name incarnations;
// many pairs use all lanes.
func TestOrdinaryLanes(t *testing.T) {
	p := &outbox{node: &node{limits: assoc.Limits{Lanes: 5}}}
	used := map[proto.LaneID]bool{}
	for n := range 200 {
		to, from := actor.Location{Path: "/user/" + string(rune('a'+n))}, actor.Location{Path: "/user/x"}
		lane := p.ordinaryLane(to, from)
		to.ID, from.ID, to.UID = 7, 8, 9
		require.Equal(t, lane, p.ordinaryLane(to, from))
		used[lane] = true
		again, ok := proto.LaneOf(lane.Stream(), uint64(lane.Index()))
		require.True(t, ok)
		require.Equal(t, lane, again)
	}
	require.Len(t, used, 5)
	_, ok := proto.LaneOf(proto.StreamLarge, 1)
	require.False(t, ok)
	_, ok = proto.LaneOf(proto.StreamOrdinary, proto.OrdinaryMax)
	require.False(t, ok)
}

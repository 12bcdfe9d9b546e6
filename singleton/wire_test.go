package singleton

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/testing/wiretest"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/singleton/internal/core"
)

var (
	wireNode  = membership.Node{Addr: "a:1", UID: 2}
	wireEpoch = actor.Epoch{Cluster: 3, Node: 4, Count: 5}
)

// golden has the bytes of every message. Nodes of other versions read them, so a changed
// message needs a new name.
var golden = []wiretest.Message{
	{"troupe.singleton.HandOverToMe.v1", core.HandOverToMe{From: wireNode}, "03613a310000000000000002"},
	{"troupe.singleton.HandOverDone.v1", core.HandOverDone{From: wireNode, UpTo: 300}, "03613a310000000000000002ac02"},
	{"troupe.singleton.Where.v1", core.Where{From: wireNode}, "03613a310000000000000002"},
	{"troupe.singleton.Here.v1", core.Here{From: wireNode, Epoch: wireEpoch}, "03613a31000000000000000200000000000000030405"},
	{"troupe.singleton.Pause.v1", core.Pause{From: wireNode, Epoch: wireEpoch}, "03613a31000000000000000200000000000000030405"},
	{"troupe.singleton.Paused.v1", core.Paused{From: wireNode, Epoch: wireEpoch}, "03613a31000000000000000200000000000000030405"},
	{"troupe.singleton.Carried.v1", carried{"hi"}, "06737472696e67026869"},
	{"troupe.singleton.Flush.v1", flush{}, ""},
	{"troupe.singleton.Unhandled.v1", unhandled{carried{"hi"}}, "06737472696e67026869"},
	{"troupe.singleton.Succession.v1", succession{Token: 3, State: []byte{7}, From: wireNode, Need: 4}, "03010703613a310204"},
	{"troupe.singleton.Succession.v1", succession{Token: 3, State: []byte{}, Parcel: warm.ParcelID{Node: 7, Number: 8}}, "0300" + "000000" + "01" + "000000000000000708"},
	{"troupe.singleton.StatePart.v1", statePart{warm.Part{Parcel: warm.ParcelID{Node: 7, Number: 8}, States: 1, Index: 2, Pieces: []warm.Piece{{Data: []byte{9}, Rest: 300}}}},
		"000000000000000708" + "0102" + "01" + "00" + "0109" + "ac02"},
	{"troupe.handoff.Ack.v1", warm.Ack{Parts: 4}, "0400"},
	{"troupe.singleton.Unfit.v1", core.Unfit{From: wireNode}, "03613a310000000000000002"},
	{"troupe.singleton.Fitness.v1", core.Fitness{From: wireNode, Fit: true, Survey: true}, "03613a3100000000000000020101"},
	{"troupe.singleton.Yielded.v1", core.Yielded{From: wireNode, Rank: core.Rank{Behind: 3, Round: 4}, For: wireNode}, "03613a310000000000000002030403613a310000000000000002"},
	{"troupe.singleton.Claim.v1", core.Claim{From: wireNode, Load: component.Load{Instances: 5, WasReady: true}}, "03613a3100000000000000020501"},
	{"troupe.singleton.Offer.v1", core.Offer{From: wireNode, Load: component.Load{Instances: 5}, Agreed: true}, "03613a310000000000000002050001"},
	{"troupe.singleton.Numbered.v1", numbered{carried{"hi"}, 2, 3}, "020306737472696e67026869"},
	{"troupe.singleton.Confirmation.v1", confirmation{core.Declined, 3}, "0203"},
}

func wireScope(t testing.TB) codec.Scope {
	reg := codec.NewRegistry()
	require.NoError(t, Register(reg))
	return codec.Scope{Registry: reg}
}

func TestWireFormIsPinned(t *testing.T) { wiretest.Pinned(t, wireScope(t), golden) }

func TestASuccessionWithoutMessagesNamesNoSender(t *testing.T) {
	scope := wireScope(t)
	msg, err := scope.Registry.Decode(scope, "troupe.singleton.Succession.v1", []byte{3, 1, 7})
	require.NoError(t, err)
	require.Equal(t, succession{Token: 3, State: []byte{7}}, msg)
}

func FuzzDecode(f *testing.F) { wiretest.Fuzz(f, wireScope(f), golden) }

// The answer to a pause signals that no more messages follow, so it must not overtake earlier messages.
func TestPausedTravelsWithTheMessagesOfUsers(t *testing.T) {
	reg := wireScope(t).Registry
	for msg, control := range map[any]bool{core.Paused{}: false, carried{Msg: "hi"}: false, core.Pause{}: true} {
		typ, err := reg.Of(msg)
		require.NoError(t, err)
		require.Equal(t, control, typ.Control(), "%T", msg)
	}
}

// A node that is low on memory refuses requests without priority, which would stall the hand-over.
func TestASuccessionHasPriorityAndFollowsTheUnhandledMessages(t *testing.T) {
	typ, err := wireScope(t).Registry.Of(succession{})
	require.NoError(t, err)
	require.True(t, typ.HighPriority())
	require.False(t, typ.Control())
}

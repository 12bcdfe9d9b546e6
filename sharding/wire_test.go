package sharding

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/wiretest"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/sharding/internal/backup"
	"github.com/troupe-go/troupe/sharding/internal/core"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

func wireScope(t testing.TB) codec.Scope {
	reg := codec.NewRegistry()
	require.NoError(t, Register(reg))
	return codec.Scope{Registry: reg}
}

// golden has the bytes of every message. Nodes of other versions read them, so a changed
// message needs a new name.
var golden = []wiretest.Message{
	{"troupe.sharding.Envelope.v1", host.Envelope{ID: "e", Hops: 1, Msg: "hi"}, "0165" + "01" + "06737472696e67" + "026869"},
	{"troupe.sharding.Envelope.v1", host.Envelope{ID: "e", Hops: 1, Sender: host.Sender{Node: 5, Dependent: true}, Msg: "hi"}, "0165" + "01" + "06737472696e67" + "026869" + "018500"},
	{"troupe.sharding.Envelope.v1", host.Envelope{ID: "e", Hops: 1, Sender: host.Sender{Node: 5, Caller: 7, Outside: true}, Msg: "hi"}, "0165" + "01" + "06737472696e67" + "026869" + "010587"},
	{"troupe.sharding.Flush.v1", host.Flush{}, ""},
	{"troupe.sharding.GetAllocation.v1", getAllocation{}, ""},
	{"troupe.sharding.Allocation.v1", allocation{
		Coordinator: membership.Node{Addr: "a:1", UID: 2}, Active: true,
		Loads: []core.Load{{Node: membership.Node{Addr: "b:2", UID: 1}, Shards: []uint32{1, 300}}},
	}, "03613a310000000000000002" + "01" + "01" + "03623a320000000000000001" + "0201ac02"},
	{"troupe.sharding.Move.v1", moveShard{Shard: 300, To: membership.Node{Addr: "b:2", UID: 1}}, "ac02" + "03623a320000000000000001"},
	{"troupe.sharding.GetCounts.v1", getCounts{}, ""},
	{"troupe.sharding.Counts.v1", counts{Shards: []uint32{1, 300}, Entities: []uint32{5, 6}}, "0201ac02" + "020506"},
	{"troupe.sharding.Counts.v1", counts{Shards: []uint32{1}, Entities: []uint32{5}, NeverIdle: []host.NeverIdle{{Shard: 2, Count: 4, IDs: []string{"e"}}}},
		"0101" + "0105" + "01" + "01" + "0204" + "010165"},
	{"troupe.sharding.Counts.v1", counts{Deduplicates: true, Support: backup.Never}, "00" + "00" + "01" + "00" + "01" + "03"},
	{"troupe.sharding.Counts.v1", counts{Support: backup.With}, "00" + "00" + "01" + "00" + "00" + "02" + "00"},
	{"troupe.sharding.Counts.v1", counts{
		Shards: []uint32{1, 2, 3, 4, 5, 6}, Entities: make([]uint32, 6), Support: backup.With,
		Copies: []shardCopy{
			{backup.Protected, membership.Node{Addr: "b:2", UID: 1}}, {backup.Protected, membership.Node{Addr: "b:2", UID: 1}},
			{Protection: backup.Pending}, {Protection: backup.NoOtherHost}, {Protection: backup.MixedHosts}, {Protection: backup.HostsFull},
		},
	}, "06010203040506" + "06000000000000" + "01" + "00" + "00" + "02" + "01" + "03623a320000000000000001" + "0101" + "0101" + "0200" + "0300" + "0400" + "0500"},
	{"troupe.sharding.GetStates.v1", host.GetStates{Shard: 300, Epoch: actor.Epoch{Cluster: 3, Node: 4, Count: 5}},
		"ac02" + "00000000000000030405" + "01" + "01"},
	{"troupe.sharding.StatesPart.v1", host.StatesPart{
		Shard: 300, Epoch: actor.Epoch{Cluster: 3, Node: 4, Count: 5}, Token: 6, Lingered: true,
		Part: warm.Part{Parcel: warm.ParcelID{Node: 7, Number: 8}, States: 2, Index: 1, Pieces: []warm.Piece{{ID: "e", Data: []byte{9}, Rest: 300}}},
	}, "ac02" + "00000000000000030405" + "06" + "01" + "000000000000000708" + "0201" + "01" + "0165" + "0109" + "ac02"},
	{"troupe.handoff.Ack.v1", warm.Ack{Parts: 300, Refused: true}, "ac02" + "01"},
	{"troupe.sharding.Collect.v1", host.Collect{Shard: 1, Epoch: actor.Epoch{Cluster: 3, Node: 4, Count: 5}, By: actor.Epoch{Cluster: 3, Node: 4, Count: 6}},
		"01" + "00000000000000030405" + "00000000000000030406" + "00" + "01"},
	{"troupe.sharding.Collect.v1", host.Collect{Shard: 1, Epoch: actor.Epoch{Cluster: 3, Node: 4, Count: 5}, By: actor.Epoch{Cluster: 3, Node: 4, Count: 6}, IsFetching: true},
		"01" + "00000000000000030405" + "00000000000000030406" + "00" + "01" + "01"},
	{"troupe.sharding.States.v1", host.StatesSent{}, "00" + "00"},
	{"troupe.sharding.Allocation.v1", allocation{
		Coordinator: membership.Node{Addr: "a:1", UID: 2}, Accounts: []core.Account{{Shard: 300, Reason: core.HostLeft, Obstacle: core.Pinned, LingerGroups: 1, Load: 7}},
	}, "03613a310000000000000002" + "00" + "00" + "01" + "01" + "05ac0203030107"},
	{"troupe.sharding.Collect.v1", host.Collect{Shard: 300, Epoch: actor.Epoch{Cluster: 3, Node: 4, Count: 5}, By: actor.Epoch{Cluster: 3, Node: 4, Count: 6}, Take: []string{"e"}},
		"ac02" + "00000000000000030405" + "00000000000000030406" + "010165" + "01"},
	{"troupe.sharding.Lingering.v1", host.Lingering{
		Shard: 300, Epoch: actor.Epoch{Cluster: 3, Node: 4, Count: 5}, Working: []string{"a"}, Answering: []string{"b"}, Ended: []string{"c"}, Done: []string{"d"},
	}, "ac02" + "00000000000000030405" + "010161" + "010162" + "010163" + "010164" + "00" + "00"},
	{"troupe.sharding.Scale.v1", scale{generation: generation{2, 3}}, "0203"},
	{"troupe.sharding.Scale.v1", scale{generation{3, 0}, 4, 5, generation{2, 3}}, "0300" + "01" + "0405" + "0203"},
}

func TestWireFormIsPinned(t *testing.T) { wiretest.Pinned(t, wireScope(t), golden) }

func TestMalformedMessagesAreRefused(t *testing.T) {
	s := wireScope(t)
	for name, text := range map[string]string{
		"troupe.sharding.Envelope.v1":   "0165" + "00" + "06737472696e67" + "026869", // no hops
		"troupe.sharding.Counts.v1":     "0201ac02" + "0105",                         // one count for two shards
		"troupe.sharding.Allocation.v1": "03613a310000000000000002" + "01" + "ff01",  // a count beyond the bytes
	} {
		b, err := hex.DecodeString(text)
		require.NoError(t, err)
		_, err = s.Registry.Decode(s, name, b)
		require.ErrorIs(t, err, codec.ErrMalformed, name)
	}
}

func TestCountsWithAnUnlistedHolderAreRefused(t *testing.T) {
	s := wireScope(t)
	b, err := hex.DecodeString("0101" + "0105" + "01" + "00" + "00" + "02" + "00" + "0101")
	require.NoError(t, err)
	_, err = s.Registry.Decode(s, "troupe.sharding.Counts.v1", b)
	require.ErrorIs(t, err, codec.ErrMalformed)
}

func FuzzDecode(f *testing.F) { wiretest.Fuzz(f, wireScope(f), golden) }

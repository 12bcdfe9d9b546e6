package sharding

import (
	"context"
	"encoding/hex"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/wiretest"
	"github.com/troupe-go/troupe/sharding/internal/core"
)

func wireScope(t testing.TB) codec.Scope {
	reg := codec.NewRegistry()
	require.NoError(t, Register(reg))
	return codec.Scope{Registry: reg}
}

// golden has the bytes of every message. Nodes of other versions read them, so a changed
// message needs a new name.
var golden = []wiretest.Message{
	{"troupe.sharding.Envelope.v1", envelope{ID: "e", Hops: 1, Msg: "hi"}, "0165" + "01" + "06737472696e67" + "026869"},
	{"troupe.sharding.GetAllocation.v1", getAllocation{}, ""},
	{"troupe.sharding.Allocation.v1", allocation{
		Coordinator: membership.Node{Addr: "a:1", UID: 2}, Active: true,
		Loads: []core.Load{{Node: membership.Node{Addr: "b:2", UID: 1}, Shards: []uint32{1, 300}}},
	}, "03613a310000000000000002" + "01" + "01" + "03623a320000000000000001" + "0201ac02"},
	{"troupe.sharding.Move.v1", moveShard{Shard: 300, To: membership.Node{Addr: "b:2", UID: 1}}, "ac02" + "03623a320000000000000001"},
	{"troupe.sharding.GetCounts.v1", getCounts{}, ""},
	{"troupe.sharding.Counts.v1", counts{Shards: []uint32{1, 300}, Entities: []uint32{5, 6}}, "0201ac02" + "020506"},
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

func FuzzDecode(f *testing.F) { wiretest.Fuzz(f, wireScope(f), golden) }

// The names of actors come from the ids of entities. Every id must give a valid name, and different
// ids different names.
func FuzzEscape(f *testing.F) {
	for _, id := range []string{"alice", "a/b", "%41", "$x", "ü", " ", "\x00"} {
		f.Add(id)
	}
	sys, err := actor.NewSystem("escape", actor.Config{})
	require.NoError(f, err)
	f.Cleanup(func() { require.NoError(f, sys.Stop(context.Background())) })
	f.Fuzz(func(t *testing.T, id string) {
		name := escape(id)
		back, err := url.PathUnescape(name)
		require.NoError(t, err)
		require.Equal(t, id, back)
		if checkID(id) != nil {
			return
		}
		pid, err := sys.Spawn(name, func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
		if err != nil {
			require.ErrorIs(t, err, actor.ErrNameTaken)
			return
		}
		sys.StopActor(pid)
	})
}

// The shard of an entity must be the same in all versions.
func TestShardOfIsPinned(t *testing.T) {
	tab := newTable(nil, "t", 128, 1)
	for id, want := range map[string]uint32{"alice": 73, "bob": 59, "1/Michael": 18} {
		shard, err := tab.shardOf(id)
		require.NoError(t, err)
		require.Equal(t, want, shard)
	}
}

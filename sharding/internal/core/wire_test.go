package core

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/bound"
)

func wireHead() Header {
	return Header{From: Node{Addr: "a:1", UID: 2}, Term: actor.Epoch{Cluster: 3, Node: 4, Count: 5}, Seq: 6}
}

func wireGrant() Grant { return Grant{Shard: 300, Epoch: actor.Epoch{Cluster: 7, Node: 8, Count: 9}} }

func wireHomes() []Home { return []Home{homeOf(Node{Addr: "b:2", UID: 1}, wireGrant())} }

const (
	headBytes  = "03613a3100000000000000020000000000000003040506"
	grantBytes = "ac0200000000000000070809"
	homesBytes = "01ac0203623a32000000000000000100000000000000070809"
)

// golden has the bytes of every message. Nodes of other versions read them, so a changed
// message needs a new name.
var golden = []struct {
	name  string
	msg   any
	bytes string
}{
	{"troupe.sharding.Register.v1", Register{Header: wireHead(), Shards: 128, Proxy: true, Hosted: []Hosted{{wireGrant(), true}}, Draining: true, Session: 3, Weight: 4},
		"03613a31000000000000000200000000000000030405068001010001ac0200000000000000070809010103" + "04" + "01000000" + "00000000"},
	{"troupe.sharding.GetHomes.v1", GetHomes{wireHead(), []uint32{1, 300}}, "03613a310000000000000002000000000000000304050602" + "01ac02"},
	{"troupe.sharding.Started.v1", Started{wireHead(), wireGrant()}, "03613a3100000000000000020000000000000003040506ac0200000000000000070809"},
	{"troupe.sharding.Stopped.v1", Stopped{wireHead(), wireGrant(), false, false, false}, "03613a3100000000000000020000000000000003040506ac0200000000000000070809"},
	{"troupe.sharding.Stopped.v1", Stopped{wireHead(), wireGrant(), true, false, false}, "03613a3100000000000000020000000000000003040506ac0200000000000000070809" + "01"},
	{"troupe.sharding.Stopped.v1", Stopped{wireHead(), wireGrant(), false, true, false}, "03613a3100000000000000020000000000000003040506ac0200000000000000070809" + "02"},
	{"troupe.sharding.Held.v1", Held{wireHead(), 300, Node{Addr: "b:2", UID: 1}}, "03613a3100000000000000020000000000000003040506ac0203623a320000000000000001"},
	{"troupe.sharding.Kept.v1", Kept{wireHead(), wireGrant()}, "03613a3100000000000000020000000000000003040506ac0200000000000000070809"},
	{"troupe.sharding.Refused.v1", Refused{wireHead(), 300}, "03613a3100000000000000020000000000000003040506ac02"},
	{"troupe.sharding.Query.v1", Query{wireHead()}, "03613a3100000000000000020000000000000003040506"},
	{"troupe.sharding.Released.v1", Released{wireHead()}, "03613a3100000000000000020000000000000003040506"},
	{"troupe.sharding.Homes.v1", Homes{wireHead(), []Home{{300, Node{Addr: "b:2", UID: 1}, actor.Epoch{Cluster: 7, Node: 8, Count: 9}}}}, "03613a310000000000000002000000000000000304050601ac0203623a32000000000000000100000000000000070809"},
	{"troupe.sharding.Host.v1", HostShard{wireHead(), wireGrant(), 3, Home{}, nil}, "03613a3100000000000000020000000000000003040506ac020000000000000007080903"},
	{"troupe.sharding.Host.v1", HostShard{wireHead(), wireGrant(), 3, Home{300, Node{Addr: "b:2", UID: 1}, actor.Epoch{Cluster: 7, Node: 8, Count: 2}}, nil}, "03613a3100000000000000020000000000000003040506ac020000000000000007080903" + "01" + "03623a320000000000000001" + "00000000000000070802"},
	{"troupe.sharding.BeginHandOff.v1", BeginHandOff{wireHead(), 300, Node{Addr: "b:2", UID: 1}, []uint32{1, 300}}, "03613a3100000000000000020000000000000003040506ac0203623a32000000000000000102" + "01ac02"},
	{"troupe.sharding.HandOff.v1", HandOff{wireHead(), wireGrant(), true, false}, "03613a3100000000000000020000000000000003040506ac020000000000000007080901"},
	{"troupe.sharding.HandOff.v1", HandOff{Header: wireHead(), Grant: wireGrant(), ByEntity: true}, headBytes + grantBytes + "00" + "01"},
	{"troupe.sharding.Registered.v1", Registered{Header: wireHead()}, headBytes + "01"},
	{"troupe.sharding.Stopped.v1", Stopped{Header: wireHead(), Grant: wireGrant(), Lingers: true}, headBytes + grantBytes + "00" + "01"},
	{"troupe.sharding.Host.v1", HostShard{Header: wireHead(), Grant: wireGrant(), LingerGroups: wireHomes()}, headBytes + grantBytes + "00" + "00" + "01" + homesBytes},
	{"troupe.sharding.RemnantsOver.v1", LingerGroupsOver{wireHead(), wireHomes()}, headBytes + homesBytes},
	{"troupe.sharding.Register.v1", Register{
		Header: wireHead(), Shards: 128, Hosted: []Hosted{{Grant: wireGrant()}}, NeverReady: true, Recovers: true,
		LingerGroups: []Grant{wireGrant()}, Awaits: wireHomes(), Loads: []uint32{300}, Entities: 301,
	}, headBytes + "8001" + "0000" + "02" + grantBytes + "01" + grantBytes + "00" + "000000" + "01010001" + "01" + homesBytes + "01ac02" + "ad02"},
	{"troupe.sharding.Register.v1", Register{Header: wireHead(), Shards: 128, Journal: "j"},
		headBytes + "8001" + "0000" + "00" + "000000" + "01000000" + "00000000" + "016a"},
	{"troupe.sharding.Register.v1", Register{Header: wireHead(), Shards: 128, Busy: []uint32{3}},
		headBytes + "8001" + "0000" + "00" + "000000" + "01000000" + "00000000" + "00" + "01" + "0103"},
	{"troupe.sharding.Register.v1", Register{Header: wireHead(), Shards: 128, Failover: true},
		headBytes + "8001" + "0000" + "00" + "000000" + "01000000" + "00000000" + "00" + "00" + "01"},
	{"troupe.sharding.Register.v1", Register{Header: wireHead(), Shards: 128, Busy: []uint32{3}, Failover: true},
		headBytes + "8001" + "0000" + "00" + "000000" + "01000000" + "00000000" + "00" + "01" + "0103" + "01"},
	{"troupe.sharding.Register.v1", Register{Header: wireHead(), Shards: 128, Offers: []Grant{wireGrant()}},
		headBytes + "8001" + "0000" + "00" + "000000" + "01000000" + "00000000" + "00" + "00" + "00" + "01" + "01" + grantBytes},
	{"troupe.sharding.LastSent.v1", LastSent{wireHead(), 300}, "03613a3100000000000000020000000000000003040506ac02"},
	{"troupe.sharding.Retired.v1", Retired{Node{Addr: "a:1", UID: 2}}, "03613a310000000000000002"},
}

func TestWireFormIsPinned(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, RegisterTypes(reg))
	s := codec.Scope{Registry: reg}
	for _, g := range golden {
		name, b, err := reg.Encode(s, nil, g.msg)
		require.NoError(t, err)
		require.Equal(t, g.name, name)
		require.Equal(t, g.bytes, hex.EncodeToString(b), g.name)
		newer := "fields of a newer version"
		if _, ok := g.msg.(Register); ok {
			newer = "\x00" + newer // new fields follow the optional journal field
		}
		for _, tail := range []string{"", newer} {
			back, err := reg.Decode(s, name, append(b[:len(b):len(b)], tail...))
			require.NoError(t, err, g.name)
			require.Equal(t, g.msg, back)
		}
	}
}

func TestAShardBeyondTheNumbersIsMalformed(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, RegisterTypes(reg))
	b := append(wireHead().append(nil), 1, 0xff, 0xff, 0xff, 0xff, 0x1f)
	_, err := reg.Decode(codec.Scope{Registry: reg}, "troupe.sharding.GetHomes.v1", b)
	require.ErrorIs(t, err, codec.ErrMalformed)
}

func FuzzDecode(f *testing.F) {
	reg := codec.NewRegistry()
	require.NoError(f, RegisterTypes(reg))
	s := codec.Scope{Registry: reg}
	for _, g := range golden {
		b, err := hex.DecodeString(g.bytes)
		require.NoError(f, err)
		f.Add(g.name, b)
	}
	f.Fuzz(func(t *testing.T, name string, b []byte) {
		if _, err := reg.Named(name); err != nil {
			return
		}
		var msg any
		var err error
		bound.Allocation(t, len(b), func() { msg, err = reg.Decode(s, name, b) })
		if err != nil {
			return
		}
		_, again, err := reg.Encode(s, nil, msg)
		require.NoError(t, err)
		back, err := reg.Decode(s, name, again)
		require.NoError(t, err)
		require.Equal(t, msg, back)
	})
}

package cluster

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
	"github.com/troupe-go/troupe/internal/testing/bound"
)

// commands are the golden bytes of the messages that control a cluster, and of those with
// which nodes compare their settings.
var commands = []struct {
	name, bytes string
	msg         any
}{
	{"troupe.cluster.DownMember.v1", "03613a31", DownMember{Addr: "a:1"}},
	{"troupe.cluster.LeaveMember.v1", "03613a31", LeaveMember{Addr: "a:1"}},
	{"troupe.cluster.PrepareShutdown.v1", "", PrepareShutdown{}},
	{"troupe.cluster.ForgetZone.v1", "027573", ForgetZone{Zone: "us"}},
	{"troupe.cluster.Accepted.v1", "", Accepted{}},
	{"troupe.cluster.Profile.v1", "03613a3100000000000000020000000000000003000000000000000401087368617264696e6703656e74017801000106536861726473013801016b00", profile{From: membership.Node{Addr: "a:1", UID: 2}, Digest: 3, Known: 4, Declarations: []clusteraccess.Declaration{{
		Kind: "sharding", Name: "ent", Role: "x", Everywhere: true, Must: []membership.Setting{{Key: "Shards", Value: "8"}}, Should: []membership.Setting{{Key: "k", Value: ""}},
	}}}},
}

func ordersRegistry(t testing.TB) *codec.Registry {
	reg := codec.NewRegistry()
	require.NoError(t, registerCommands(reg))
	require.NoError(t, codec.Register[profile](reg, "troupe.cluster.Profile.v1"))
	return reg
}

// TestCommandsOnTheWire checks that the bytes of commands don't change: other releases read
// them.
func TestCommandsOnTheWire(t *testing.T) {
	reg := ordersRegistry(t)
	for _, o := range commands {
		name, b, err := reg.Encode(codec.Scope{}, nil, o.msg)
		require.NoError(t, err)
		require.Equal(t, o.name, name)
		require.Equal(t, o.bytes, hex.EncodeToString(b))
		back, err := reg.Decode(codec.Scope{}, name, b)
		require.NoError(t, err)
		require.Equal(t, o.msg, back)
		for cut := range b {
			_, err := reg.Decode(codec.Scope{}, name, b[:cut])
			require.ErrorIs(t, err, codec.ErrMalformed)
		}
	}
}

func FuzzCommand(f *testing.F) {
	reg := ordersRegistry(f)
	for _, o := range commands {
		b, err := hex.DecodeString(o.bytes)
		require.NoError(f, err)
		f.Add(o.name, b)
	}
	f.Fuzz(func(t *testing.T, name string, b []byte) {
		if _, err := reg.Named(name); err != nil {
			return
		}
		var msg any
		var err error
		bound.Allocation(t, len(b), func() { msg, err = reg.Decode(codec.Scope{}, name, b) })
		if err != nil {
			return
		}
		_, again, err := reg.Encode(codec.Scope{}, nil, msg)
		require.NoError(t, err)
		back, err := reg.Decode(codec.Scope{}, name, again)
		require.NoError(t, err)
		require.Equal(t, msg, back)
	})
}

func TestFieldsOfALaterReleaseAreSkipped(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, register(reg, false))
	from := membership.Node{Addr: "a:1", UID: 2}
	for _, m := range []any{heartbeat{from, 3}, heartbeatAck{from, 3}, profile{From: from, Digest: 3}} {
		name, b, err := reg.Encode(codec.Scope{}, nil, m)
		require.NoError(t, err)
		got, err := reg.Decode(codec.Scope{}, name, append(b, "a new field"...))
		require.NoError(t, err, name)
		require.Equal(t, m, got)
	}
}

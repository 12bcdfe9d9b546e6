package gossip

import (
	"encoding/hex"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/bound"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden files")

// samples has one message of every type, the same in every run.
func samples(t testing.TB) []Message {
	a, b := membership.Node{Addr: "a:2551", UID: 0x0102030405060708}, membership.Node{Addr: "10.0.0.2:2552", UID: 2}
	s := formed(Member{Node: a, Roles: []string{"entity", "web"}}, 1_700_000_000_000_000_007)
	s = s.with(Member{Node: a, Status: membership.Up, UpNumber: 1, Roles: []string{"entity", "web"}})
	s = s.with(Member{Node: b, Status: membership.Joining, Roles: []string{"web"}, AppVersion: "1.2.3"}).changedBy(a)
	s = s.withReach(s.reach.Change(a, b, membership.Unreachable)).changedBy(a)
	s = s.with(Member{Node: membership.Node{Addr: "z:1", UID: 9}, Status: membership.Down}).without(membership.Node{Addr: "z:1", UID: 9}, 1_700_000_000_000_000_009).seenBy(b)
	checkInvariants(t, s)
	return []Message{
		InitJoin{a, "shop", true, []membership.Setting{{Key: "downing", Value: "keep-majority"}, {Key: "x", Value: ""}}},
		InitJoinAck{a, "shop", "no", []membership.Setting{{Key: "downing", Value: "keep-majority"}}}, InitJoinNack{b, true},
		Join{b, "shop", []string{"entity", "web"}, "1.2.3"},
		Welcome{a, b, s, 0}, Gossip{b, a, s}, Gossip{b, a, State{}},
		Digest{a, b, 7, 0xdead, 0xbeef}, Seen{a, b, 7, 0xdead, nil}, Seen{a, b, 7, 0xdead, []byte{5}},
		Delta{b, a, s.Created, 0xdead, 0xbeef, []byte{3}, []int{0, 2}, s}, Recent{b, a, 7, []uint64{0xbeef, 0xdead}}, Recent{b, a, 7, nil},
		ExitingConfirmed{a, b, 7}, Farewell{a, b, 7}, Invite{a, b, "shop", 7, 0, 3, 9}, MetOtherCluster{a, b, 7, membership.Node{Addr: "z:1", UID: 9}, 8, true, false, ""},
		ZoneQuestion{a, "eu", 7, []ZoneMark{{"eu", 8, 0xdead}, {"", 9, 0xbeef}}},
		ZoneAnswer{b, a, 7, []ZoneReport{{"", 0, s.Created, s}, {"us", time.Second, 9, State{}}}},
	}
}

func registry(t testing.TB) *codec.Registry {
	t.Helper()
	reg := codec.NewRegistry()
	require.NoError(t, Register(reg))
	require.NoError(t, RegisterZones(reg))
	return reg
}

func TestMessagesOnTheWire(t *testing.T) {
	reg := registry(t)
	golden := filepath.Join("testdata", "messages.golden")
	var text string
	for _, m := range samples(t) {
		typ, err := reg.Of(m)
		require.NoError(t, err)
		require.True(t, typ.Control(), "%T travels on the control connection", m)
		body, err := typ.Append(codec.Scope{}, nil, m)
		require.NoError(t, err)
		got, err := typ.Decode(codec.Scope{}, body)
		require.NoError(t, err, "%T", m)
		again, err := typ.Append(codec.Scope{}, nil, got)
		require.NoError(t, err)
		require.Equal(t, body, again, "%T", m)
		if g, ok := m.(Gossip); ok {
			require.True(t, g.State.equal(got.(Gossip).State))
		}
		for cut := range body { // a truncated message is an error, never half a message
			_, err := typ.Decode(codec.Scope{}, body[:cut])
			require.Error(t, err, "%T cut at %d", m, cut)
		}
		text += fmt.Sprintf("%s %s\n", typ.Name(), hex.EncodeToString(body))
	}
	if *rewrite {
		require.NoError(t, os.MkdirAll("testdata", 0o755))
		require.NoError(t, os.WriteFile(golden, []byte(text), 0o644))
	}
	want, err := os.ReadFile(golden)
	require.NoError(t, err)
	require.Equal(t, string(want), text, "the wire form has changed: old nodes won't understand it")
}

func TestStatesOfHistoriesSurviveTheWire(t *testing.T) {
	for seed := range uint64(200) {
		for _, s := range history(rand.New(rand.NewPCG(seed, 9)), 4, 50) {
			body, err := Gossip{node("a"), node("b"), s}.AppendWire(codec.Scope{}, nil)
			require.NoError(t, err)
			var got Gossip
			require.NoError(t, got.DecodeWire(codec.Scope{}, body))
			require.True(t, s.equal(got.State), "seed %d", seed)
			require.Equal(t, s.digest(), got.State.digest())
		}
	}
}

// FuzzMessages checks that every message that decodes satisfies the invariants and can be encoded
// again.
func FuzzMessages(f *testing.F) {
	reg := registry(f)
	names := []string{}
	for _, m := range samples(f) {
		typ, err := reg.Of(m)
		require.NoError(f, err)
		body, err := typ.Append(codec.Scope{}, nil, m)
		require.NoError(f, err)
		f.Add(len(names), body)
		names = append(names, typ.Name())
	}
	f.Fuzz(func(t *testing.T, which int, body []byte) {
		typ, err := reg.Named(names[uint(which)%uint(len(names))])
		require.NoError(t, err)
		var msg any
		bound.Allocation(t, len(body), func() { msg, err = typ.Decode(codec.Scope{}, body) })
		if err != nil {
			return
		}
		switch m := msg.(type) {
		case Gossip:
			checkInvariants(t, m.State)
		case Welcome:
			checkInvariants(t, m.State)
		}
		again, err := typ.Append(codec.Scope{}, nil, msg)
		require.NoError(t, err)
		_, err = typ.Decode(codec.Scope{}, again)
		require.NoError(t, err)
	})
}

// TestHostileMessages feeds a member what a broken or malicious peer may send.
func TestHostileMessages(t *testing.T) {
	w := newWorld(t, 1)
	w.form("a", "b")
	a, b := w.nodes[addrOf("a")], w.nodes[addrOf("b")]
	before := a.core.state
	stranger := membership.Node{Addr: "evil:1", UID: 66}
	for name, m := range map[string]Message{
		"gossip of another cluster":       Gossip{b.node, a.node, formed(Member{Node: a.node}, 99)},
		"gossip of a stranger":            Gossip{stranger, a.node, before},
		"gossip for an older incarnation": Gossip{b.node, membership.Node{Addr: a.node.Addr, UID: 1}, before},
		"gossip without this node":        Gossip{b.node, a.node, formed(Member{Node: b.node}, before.Created)},
		"farewell of a stranger":          Farewell{stranger, a.node, before.Created},
		"farewell of another cluster":     Farewell{b.node, a.node, 99},
		"exit of a stranger":              ExitingConfirmed{stranger, a.node, before.Created},
		"exit of one that is up":          ExitingConfirmed{b.node, a.node, before.Created},
		"join of another cluster":         Join{stranger, "other", nil, ""},
		"join with this node's address":   Join{membership.Node{Addr: a.node.Addr, UID: 5}, "test", nil, ""},
		"welcome when in":                 Welcome{b.node, a.node, before, 0},
		"ack when in":                     InitJoinAck{b.node, "test", "no", nil},
		"nack when in":                    InitJoinNack{b.node, false},
		"invite of a member for another":  Invite{b.node, a.node, "test", 99, 0, 0, 0},
		"invite of another name":          Invite{stranger, a.node, "other", 99, 0, 0, 0},
		"invite for an older incarnation": Invite{stranger, membership.Node{Addr: a.node.Addr, UID: 1}, "test", 99, 0, 0, 0},
		"otherCluster by a stranger":      MetOtherCluster{stranger, a.node, before.Created, stranger, 99, true, false, ""},
		"otherCluster that is younger":    MetOtherCluster{b.node, a.node, before.Created, stranger, before.Created + 1, true, false, ""},
		"seen of something else":          Seen{b.node, a.node, before.Created, 1, nil},
	} {
		w.step(a, Received{m})
		require.Nil(t, a.ended, name)
		require.True(t, before.equal(a.core.state), name)
		require.Empty(t, a.core.confirmed, name)
	}
}

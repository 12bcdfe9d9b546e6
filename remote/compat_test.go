package remote

import (
	"context"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// recordings hold the exact bytes that a node sends to another node, and the bytes of the answer.
// They are the golden bytes of protocol 1, which release 0.11 speaks too, so this release must
// understand the former and send the latter.
var recordings = []struct{ title, said, answered string }{
	{"ordinary",
		"5452503100000056010101010473686f7003783a31000000000000004d0c746573742d636c75737465720000000000000000" +
			"808010036e3a3102010203000000000000000000000000000000000000000000000000000000000000808040000000020900" +
			"000000280a050000000000000007092f757365722f65617200072f757365722f620206737472696e676f6e65000000170a00" +
			"092f757365722f6561720006737472696e6774776f000000020e070000000110",
		"545250310000003002010473686f70036e3a3100000000000000070c746573742d636c757374657200000000000000008080" +
			"100280808020000000021602000000020f070000000111"},
	{"control",
		"5452503100000056010101000473686f7003783a31000000000000004d0c746573742d636c75737465720000000000000000" +
			"808010036e3a3102010203000000000000000000000000000000000000000000000000000000000000808040000000230b01" +
			"01000000000000000007092f757365722f6561720000072f757365722f62020000000000020e070000000110",
		"545250310000003002010473686f70036e3a3100000000000000070c746573742d636c757374657200000000000000008080" +
			"100280808020000000020c01000000020f070000000111"},
}

// TestNodesOfTheFirstRelease replays the recordings to a current node. The messages must arrive, the
// watch must be acknowledged, and the final goodbye must be answered.
func TestNodesOfTheFirstRelease(t *testing.T) {
	for _, c := range recordings {
		t.Run(c.title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net := memnet.New()
				r, stop := startNode(t, net, "n:1", 7)
				heard := listenerOf(t, r)
				said, err := hex.DecodeString(c.said)
				require.NoError(t, err)
				first := crudely(t, net, "x:1", r)
				first.say(said)
				fingerprint := fmt.Sprintf("%016x", r.sys.Registry().Fingerprint()) // depends on the registered types, not on the protocol
				require.Equal(t, c.answered, strings.Replace(hex.EncodeToString(first.in), fingerprint, strings.Repeat("0", 16), 1))
				if c.title == "ordinary" {
					require.Equal(t, []any{"one", "two"}, *heard)
				}
				require.Zero(t, r.Stats().BadInput)
				stop()
			})
		})
	}
}

func startNode(t *testing.T, net *memnet.Network, addr string, uid uint64) (r *endpoint, stop func()) {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &quiet, Registry: codec.NewRegistry(), UID: uid})
	require.NoError(t, err)
	r, err = startEndpoint(sys, Config{Listen: addr, Transport: net.Node(addr), Cluster: "test-cluster"})
	require.NoError(t, err)
	return r, func() {
		require.NoError(t, sys.Stop(context.Background()))
		synctest.Wait()
	}
}

// nextVersion is the protocol version of an imaginary future release.
const nextVersion = proto.Version + 1

// The test runs a node that offers a newer version beside one of this release. Whichever dials, they
// settle on the version that both speak.
func TestNodesAgreeOnAProtocolVersionThatBothSpeak(t *testing.T) {
	for title, newDials := range map[string]bool{"the newer one dials": true, "the older one dials": false} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net := memnet.New()
				present, stopPresent := startNode(t, net, "present:1", 7)
				next, stopNext := startNode(t, net, "next:1", 8)
				next.self.Capabilities.Version = nextVersion
				from, to := present, next
				if newDials {
					from, to = next, present
				}
				heard := listenerOf(t, to)
				from.sys.RefAt(to.Addr(), "/user/ear").Tell("hello")
				synctest.Wait()
				require.Equal(t, []any{"hello"}, *heard)
				p, _ := from.peer(to.Addr(), Member)
				require.EqualValues(t, proto.Version, p.known.Load().present.Capabilities.Version)
				stopNext()
				stopPresent()
			})
		})
	}
}

// A node ignores extra fields in a hello, and features and frame kinds that this release doesn't know.
func TestAdditionsOfTheNextVersionAreIgnored(t *testing.T) {
	inBubble(t, Config{}, nil, func(t *testing.T, net *memnet.Network, r *endpoint) {
		heard := listenerOf(t, r)
		h := guest(r)
		h.Version, h.From.Addr, h.Features = nextVersion, "x:1", h.Features|1<<40
		b := proto.EndFrame(append(proto.AppendHello(nil, h), "a field of the next version"...), len(proto.Magic))
		b = proto.EndFrame(append(proto.BeginFrame(b, 99), "a frame of the next version"...), len(b))
		start := len(b)
		b = proto.AppendMessage(b, h.From, proto.BareForm, actor.Location{Path: "/user/ear"}, actor.Location{}, 0, "string")
		b = proto.EndFrame(append(b, "hello"...), start)
		c := crudely(t, net, "x:1", r)
		c.say(b)
		var f proto.Splitter
		f.Max = proto.SmallFrameMax
		require.NoError(t, f.Feed(c.in, func(frame []byte) error {
			w, err := proto.ReadWelcome(frame[1:], nextVersion)
			require.NoError(t, err)
			require.EqualValues(t, proto.Version, w.Version)
			require.Zero(t, w.Features&(1<<40))
			return nil
		}))
		require.Equal(t, []any{"hello"}, *heard)
		require.Zero(t, r.Stats().BadInput)
	})
}

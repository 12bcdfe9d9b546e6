package crossing

import (
	"context"
	"encoding/hex"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit/memnet"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var golden = map[string]any{"0174": probe{Type: "t"}, "03613a310000000000000002": departure{membership.Node{Addr: "a:1", UID: 2}}}

func TestTheBytesOfTheMessagesArePinned(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, Register(reg))
	for bytes, msg := range golden {
		name, b, err := reg.Encode(codec.Scope{}, nil, msg)
		require.NoError(t, err)
		require.Equal(t, bytes, hex.EncodeToString(b))
		back, err := reg.Decode(codec.Scope{}, name, b)
		require.NoError(t, err)
		require.Equal(t, msg, back)
	}
}

func FuzzPathsAndMessages(f *testing.F) {
	gate := gateName{origin: membership.Node{Addr: "[::1]:1", UID: 2}, epoch: 3, retrace: true, target: "/system/x"}
	relayed := relayPath(membership.Node{Addr: "a:1", UID: 4}, gate.path())
	require.Equal(f, "/zone-relay/a:1/4/zone-gate/%5B::1%5D:1/2/3/true/system/x", relayed)
	f.Add(relayed)
	f.Fuzz(func(t *testing.T, text string) {
		_ = new(probe).DecodeWire(codec.Scope{}, []byte(text))
		_ = new(departure).DecodeWire(codec.Scope{}, []byte(text))
		if _, path, ok := parseRelay(text); ok {
			name, _ := parseGate(path)
			again, ok := parseGate(name.path())
			require.True(t, ok)
			require.Equal(t, name, again)
		}
	})
}

// pair holds a sender, and an entrance in another zone.
type pair struct {
	net    *memnet.Network
	sender *actor.System
	target Target
	ref    actor.PID
	got    atomic.Int64 // how many numbers have arrived in order
}

func startLinks(t *testing.T, sys *actor.System, self membership.Node) {
	require.NoError(t, Register(sys.Registry()))
	_, err := Start(Config{System: sys, Self: self, State: func() membership.View { return membership.View{} }, DeliverBy: 20 * time.Second})
	require.NoError(t, err)
}

func newPair(t *testing.T) *pair {
	p := &pair{net: memnet.New()}
	start := func(addr string) (*actor.System, membership.Node) {
		sys, err := actor.NewSystem("test", actor.Config{})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
		_, err = remote.Start(sys, remote.Config{Listen: addr, Transport: p.net.Node(addr)})
		require.NoError(t, err)
		self := membership.Node{Addr: addr, UID: sys.UID()}
		startLinks(t, sys, self)
		return sys, self
	}
	far, entrance := start("far:1")
	_, err := far.Spawn("counter", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if n, ok := ctx.Message().(int64); ok {
				p.got.CompareAndSwap(n, n+1)
			}
		})
	})
	require.NoError(t, err)
	sender, _ := start("near:1")
	p.sender, p.target = sender, Target{Zone: "us", Node: entrance, Path: "/user/counter"}
	p.ref = Ref(sender, p.target)
	return p
}

func TestAnEntranceGetsAllMessagesInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		for n := range int64(3 * blockThreshold) {
			p.ref.Tell(n)
		}
		time.Sleep(time.Second)
		require.EqualValues(t, 3*blockThreshold, p.got.Load())
	})
}

func TestMessagesWithoutARouteBecomeDeadLetters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		p.net.Cut("near:1", "far:1")
		var failure atomic.Pointer[error]
		answer := p.sender.Promise(time.Minute, func(_ any, err error) { failure.Store(&err) })
		require.NoError(t, p.ref.TellFrom(int64(0), answer.PID()))
		time.Sleep(22 * time.Second)
		require.NotNil(t, failure.Load())
		require.ErrorContains(t, *failure.Load(), `no route to far:1 in zone "us" works`)
		p.net.Heal("near:1", "far:1")
		p.ref.Tell(int64(0))
		time.Sleep(5 * time.Second)
		require.EqualValues(t, 1, p.got.Load())
	})
}

func TestTargetsThatDifferOnlyInTheirRoleLoseNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		p.target.Role = "work"
		refs := []actor.PID{p.ref, Ref(p.sender, p.target)}
		for n := range int64(6) {
			refs[n%2].Tell(n)
			time.Sleep(100 * time.Millisecond)
		}
		require.EqualValues(t, 6, p.got.Load())
	})
}

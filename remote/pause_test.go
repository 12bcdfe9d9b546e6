package remote_test

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// yielding is a transport that counts how often a reader lets others run.
type yielding struct {
	transport.Transport
	count atomic.Int32
}

func (y *yielding) Listen(addr string, accept func(transport.Conn)) (transport.Listener, error) {
	return y.Transport.Listen(addr, func(c transport.Conn) { accept(yieldingConn{c, y}) })
}

type yieldingConn struct {
	transport.Conn
	*yielding
}

func (c yieldingConn) Yield() { c.count.Add(1) }

func TestReadingPausesOnlyWhereMessagesGoBothWays(t *testing.T) {
	net := memnet.New()
	there := &yielding{Transport: net.Node("b:1")}
	a, b := start(t, memConfig(net, "a:1")), start(t, remote.Config{Listen: "b:1", Transport: there})
	heard := a.inbox("heard")
	silent := b.inbox("silent")
	_, err := b.sys.Spawn("echo", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) { ctx.Tell(ctx.Sender(), ctx.Message().(ping)) })
	})
	require.NoError(t, err)
	const n = 500
	flood := func(to string) {
		net.Stall("a:1", "b:1")
		for k := range n {
			require.NoError(t, a.sys.RefAt("b:1", "/user/"+to).TellFrom(ping{k}, heard.pid))
		}
		net.Heal("a:1", "b:1")
	}
	flood("silent")
	for k := range n {
		silent.expect(ping{k})
	}
	require.LessOrEqual(t, there.count.Load(), int32(1), "nothing is sent back, so nobody is waited for")
	// The reader yields during a piece if replies were sent since the piece before began. How a flood is
	// cut into pieces depends on the scheduler, so not every flood qualifies.
	var most int32
	for round := 0; round < 100 && most <= n/64; round++ {
		before := there.count.Load()
		flood("echo")
		for k := range n {
			heard.expect(ping{k})
		}
		most = max(most, there.count.Load()-before)
	}
	require.Greater(t, most, int32(n/64), "actors that were woken send before the rest is read")
}

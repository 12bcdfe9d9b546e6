package gateway_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/client/internal/framing"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

func newSystem(t *testing.T, name string) *actor.System {
	log := testkit.Logger(t)
	sys, err := actor.NewSystem(name, actor.Config{Logger: &log})
	require.NoError(t, err)
	return sys
}

// inBubble runs f with a gateway at "gate:1" that lets clients reach /user/api.
func inBubble(t *testing.T, cfg gateway.Config, receive func(ctx *actor.Context), f func(t *testing.T, net *memnet.Network, g *gateway.Gateway)) {
	synctest.Test(t, func(t *testing.T) {
		net, sys := memnet.New(), newSystem(t, "inside")
		defer func() { require.NoError(t, sys.Stop(context.Background())) }()
		_, err := sys.Spawn("api", func() actor.Actor { return actor.Func(receive) })
		require.NoError(t, err)
		cfg.Listen, cfg.Transport, cfg.Allow = "gate:1", net.Node("gate:1"), append(cfg.Allow, gateway.Actor("/user/api"))
		g, err := gateway.Start(sys, cfg)
		require.NoError(t, err)
		f(t, net, g)
	})
}

// rawClient is a client whose frames the test writes and reads itself.
type rawClient struct {
	conn   *framing.Conn
	frames chan core.Frame
	closed chan error
	hold   chan struct{} // while it contains a value, nothing is read
}

func dial(net *memnet.Network, from string) *rawClient {
	s := &rawClient{frames: make(chan core.Frame, 1000), closed: make(chan error, 1), hold: make(chan struct{}, 1)}
	s.conn = framing.New(core.FrameMax, s)
	s.conn.Dial(net.Node(from), "gate:1")
	return s
}

func (s *rawClient) Frame(b []byte) error {
	f, err := core.Decode(append([]byte(nil), b...))
	s.hold <- struct{}{}
	s.frames <- f
	<-s.hold
	return err
}

func (s *rawClient) Closed(cause error) { s.closed <- cause }

func (s *rawClient) send(f core.Frame) { s.conn.Send(f.Append(nil)) }

var hello = core.Frame{Kind: core.Hello, Number: core.Version, Within: time.Second}

// next returns the next frame that isn't a ping.
func (s *rawClient) next() core.Frame {
	for f := range s.frames {
		if f.Kind != core.Ping {
			return f
		}
	}
	panic("unreachable")
}

func TestAClientThatBreaksTheProtocolIsDisconnected(t *testing.T) {
	for name, try := range map[string]struct {
		do     func(s *rawClient)
		within time.Duration
	}{
		"says nothing":         {func(*rawClient) {}, 5 * time.Second},
		"doesn't say hello":    {func(s *rawClient) { s.send(core.Frame{Kind: core.Tell}) }, 0},
		"says nonsense":        {func(s *rawClient) { s.conn.Send([]byte{1, 0xff}) }, 0},
		"says too much":        {func(s *rawClient) { s.conn.Send(make([]byte, core.HelloMax+1)) }, 0},
		"has another version":  {func(s *rawClient) { s.send(core.Frame{Kind: core.Hello, Number: 99}) }, 0},
		"falls silent later":   {func(s *rawClient) { s.send(hello) }, 21 * time.Second},
		"talks nonsense later": {func(s *rawClient) { s.send(hello); s.conn.Send([]byte{byte(core.Ask), 0xff}) }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, gateway.Config{}, func(*actor.Context) {}, func(t *testing.T, net *memnet.Network, g *gateway.Gateway) {
				s := dial(net, "home:1")
				began := time.Now()
				try.do(s)
				require.Error(t, <-s.closed)
				require.Equal(t, try.within, time.Since(began))
				synctest.Wait()
				require.Empty(t, g.Clients())
			})
		})
	}
}

// The test sends only a length prefix, which announces a frame larger than allowed.
func TestAnOversizedFrameLengthClosesTheConnection(t *testing.T) {
	inBubble(t, gateway.Config{}, func(*actor.Context) {}, func(t *testing.T, net *memnet.Network, _ *gateway.Gateway) {
		closed := make(chan error, 1)
		net.Node("home:1").Dial("gate:1", func(c transport.Conn, err error) {
			c.Start(&raw{bytes: binary.BigEndian.AppendUint32(nil, 1<<31), closed: closed})
			c.Flush()
		})
		require.Error(t, <-closed)
	})
}

// raw sends bytes once.
type raw struct {
	bytes  []byte
	closed chan error
}

func (r *raw) Data([]byte) {}

func (r *raw) Outgoing() [][]byte {
	b := r.bytes
	r.bytes = nil
	if b == nil {
		return nil
	}
	return [][]byte{b}
}

func (r *raw) Closed(err error) { r.closed <- err }

func TestManyStrangersDontKeepClientsOut(t *testing.T) {
	inBubble(t, gateway.Config{ClientsMax: 1}, func(*actor.Context) {}, func(t *testing.T, net *memnet.Network, g *gateway.Gateway) {
		first := dial(net, "home:0")
		for i := range 600 {
			dial(net, fmt.Sprintf("home:%d", i+1))
		}
		require.Error(t, <-first.closed, "the oldest one is closed")
		client := dial(net, "client:1")
		client.send(hello)
		require.Equal(t, core.Welcome, client.next().Kind)
		require.Equal(t, []string{"client:1"}, g.Clients())

		second := dial(net, "client:2")
		second.send(hello)
		require.Contains(t, second.next().Text, "it takes no more")
		require.Error(t, <-second.closed)
		client.conn.Close(context.Canceled)
	})
}

func TestOneClientCantAskForEverything(t *testing.T) {
	inBubble(t, gateway.Config{AsksMax: 2}, func(*actor.Context) {}, func(t *testing.T, net *memnet.Network, _ *gateway.Gateway) {
		s := dial(net, "home:1")
		s.send(hello)
		require.Equal(t, core.Welcome, s.next().Kind)
		ask := core.Frame{Kind: core.Ask, Within: 2 * time.Second, Target: core.Target{Kind: core.Actor, Name: "/user/api"}, Body: encoded(t, "hello")}
		for ask.Number = range uint64(3) {
			s.send(ask)
		}
		require.Equal(t, uint64(2), s.next().Number, "the third one is refused at once")
		require.ElementsMatch(t, []uint64{0, 1}, []uint64{s.next().Number, s.next().Number}, "the others are given up in time")
		ask.Number = 3
		s.send(ask)
		require.Equal(t, uint64(3), s.next().Number)
		s.conn.Close(context.Canceled)
	})
}

func encoded(t *testing.T, msg any) []byte {
	t.Helper()
	sys := newSystem(t, "encoder")
	defer func() { require.NoError(t, sys.Stop(context.Background())) }()
	b, err := sys.Registry().Append(sys.Scope(), nil, msg)
	require.NoError(t, err)
	return b
}

func TestAClientThatDoesntReadIsDisconnected(t *testing.T) {
	large := strings.Repeat("x", 100<<10)
	inBubble(t, gateway.Config{BufferMax: 1 << 20}, func(ctx *actor.Context) { ctx.Reply(large) }, func(t *testing.T, net *memnet.Network, g *gateway.Gateway) {
		s := dial(net, "home:1")
		s.send(hello)
		require.Equal(t, core.Welcome, s.next().Kind)
		ask := core.Frame{Kind: core.Ask, Within: time.Second, Target: core.Target{Kind: core.Actor, Name: "/user/api"}, Body: encoded(t, "hello")}
		s.hold <- struct{}{} // from now on it reads nothing
		for range 100 {
			s.send(ask)
		}
		began := time.Now()
		time.Sleep(11 * time.Second)
		<-s.hold
		require.Error(t, <-s.closed)
		require.Equal(t, 11*time.Second, time.Since(began), "it was disconnected before it read again")
		synctest.Wait()
		require.Empty(t, g.Clients())
	})
}

// If a function on the way to a target panics, only that message fails.
func TestAPanicOnTheWayFailsOnlyItsMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, inside, outside := memnet.New(), newSystem(t, "inside"), newSystem(t, "outside")
		defer func() {
			require.NoError(t, outside.Stop(context.Background()))
			require.NoError(t, inside.Stop(context.Background()))
		}()
		_, err := gateway.Start(inside, gateway.Config{
			Listen: "gate:1", Transport: net.Node("gate:1"),
			Allow: []gateway.Target{gateway.Singleton("bad", inside.NewRef("/bad", bad{}))},
		})
		require.NoError(t, err)
		c, err := client.Start(outside, client.Config{Contacts: []string{"gate:1"}, Transport: net.Node("home:1")})
		require.NoError(t, err)
		for range 2 {
			_, err = actor.AskAs[string](context.Background(), client.Singleton[string](c, "bad"), "hello")
			require.ErrorContains(t, err, "panic: see the log of the cluster")
		}
	})
}

type bad struct{}

func (bad) Deliver(any, actor.PID) error { panic("no such shard") }

func TestStartRejectsAnInvalidConfig(t *testing.T) {
	api, news := gateway.Actor("/user/api"), pubsub.Topic[string]("news")
	for want, cfg := range map[string]gateway.Config{
		"Listen: ":                    {Listen: "gate"},
		"Advertise: ":                 {Advertise: "gate"},
		"must not be negative":        {AsksMax: -1},
		"empty Target":                {Allow: []gateway.Target{{}}},
		"has no name":                 {Allow: []gateway.Target{gateway.Actor("")}},
		`has actor "/user/api" twice`: {Allow: []gateway.Target{api, gateway.Publish(news), gateway.Subscribe(news), api}},
		"every machine that reaches":  {Listen: "0.0.0.0:0"},
	} {
		sys := newSystem(t, "config")
		_, err := gateway.Start(sys, cfg)
		require.ErrorContains(t, err, want)
		require.NoError(t, sys.Stop(context.Background()))
	}
}

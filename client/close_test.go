package client_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/client/internal/framing"
	"github.com/troupe-go/troupe/remote/transport"
)

var allowAPI = gateway.Config{Allow: []gateway.Target{gateway.Actor("/user/api")}}

func tell(t *testing.T, c *client.Client, path string, n int) {
	t.Helper()
	for range n {
		require.NoError(t, client.Actor[string](c, path).TryTell("job"))
	}
}

func TestAnOrderlyEndDeliversWhatWasTold(t *testing.T) {
	for name, end := range map[string]func(pair, *client.Client) error{
		"Close": func(_ pair, c *client.Client) error { return c.Close(context.Background()) },
		"Stop":  func(p pair, _ *client.Client) error { return p.outside.Stop(context.Background()) },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, p pair) {
				var got atomic.Int64
				p.spawn(t, "api", func(*actor.Context) { got.Add(1) })
				p.serve(t, allowAPI)
				c := p.connect(t, client.Config{})
				tell(t, c, "/user/api", 100) // before it is connected
				require.NoError(t, end(p, c))
				synctest.Wait()
				require.EqualValues(t, 100, got.Load())
				require.ErrorIs(t, client.Actor[string](c, "/user/api").TryTell("late"), client.ErrClosed)
			})
		})
	}
}

func TestCloseReportsWhatWasLost(t *testing.T) {
	for name, c := range map[string]struct {
		before func(t *testing.T, p pair)
		path   string
		want   string
		reason actor.DropReason
	}{
		"no gateway":  {func(*testing.T, pair) {}, "/user/api", "gate:1", actor.DropStopped},
		"not allowed": {func(t *testing.T, p pair) { p.serve(t, allowAPI) }, "/user/secret", "Config.Allow", actor.DropRefused},
		"silent gateway": {func(t *testing.T, p pair) {
			p.serve(t, allowAPI)
			time.Sleep(3 * time.Second)
			p.net.Stall(home, "gate:1")
		}, "/user/api", "hasn't acknowledged", actor.DropConnectionLost},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, p pair) {
				cl := p.connect(t, client.Config{})
				c.before(t, p)
				tell(t, cl, c.path, 20)
				err := cl.Close(context.Background())
				require.ErrorContains(t, err, "20 messages")
				require.ErrorContains(t, err, c.want)
				require.EqualValues(t, 20, p.inside.Dropped(c.reason)+p.outside.Dropped(c.reason))
				require.NoError(t, cl.Close(context.Background()), "closing again does nothing")
				p.net.Heal(home, "gate:1")
			})
		})
	}
}

func TestAGatewayThatStopsLosesNoToldMessage(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		var got atomic.Int64
		p.spawn(t, "api", func(*actor.Context) { got.Add(1) })
		c := p.connect(t, client.Config{})
		for range 3 {
			g := p.serve(t, allowAPI)
			time.Sleep(2 * time.Second)
			closed := make(chan error)
			go func() { closed <- g.Close(context.Background()) }()
			tell(t, c, "/user/api", 200)
			require.NoError(t, <-closed)
		}
		p.serve(t, allowAPI)
		require.NoError(t, c.Close(context.Background()))
		synctest.Wait()
		require.EqualValues(t, 600, got.Load())
	})
}

// ignoreFrames is the handler of a connection whose frames don't matter.
type ignoreFrames struct{}

func (ignoreFrames) Closed(error)       {}
func (ignoreFrames) Frame([]byte) error { return nil }

func TestAnAskNamesWhyThereIsNoConnection(t *testing.T) {
	for want, listen := range map[string]func(t *testing.T, p pair){
		"no connection; gate:1": func(*testing.T, pair) {},
		"Listen port of a gateway": func(t *testing.T, p pair) {
			_, err := p.net.Node("gate:1").Listen("gate:1", func(stream transport.Conn) {
				conn := framing.New(core.FrameMax, ignoreFrames{})
				conn.Close(context.Canceled)
				conn.Attach(stream)
			})
			require.NoError(t, err)
		},
		"takes no more": func(t *testing.T, p pair) {
			p.serve(t, gateway.Config{ClientsMax: 1})
			p.connect(t, client.Config{})
			synctest.Wait()
		},
	} {
		t.Run(want, func(t *testing.T) {
			inBubble(t, func(t *testing.T, p pair) {
				listen(t, p)
				_, err := actor.AskAs[string](context.Background(), client.Actor[string](p.connect(t, client.Config{}), "/user/api"), "hello")
				require.ErrorIs(t, err, actor.ErrTimeout)
				require.ErrorContains(t, err, want)
			})
		})
	}
}

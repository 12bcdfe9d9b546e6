package client_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/client/internal/framing"
	"github.com/troupe-go/troupe/remote/transport"
)

// minorityGateway behaves like a gateway that reaches no majority of its cluster. It passes tells on, and
// answers barriers, but acknowledges nothing.
type minorityGateway struct {
	conn  *framing.Conn
	tells atomic.Int64
}

func (g *minorityGateway) Closed(error) {}

func (g *minorityGateway) Frame(b []byte) error {
	f, err := core.Decode(b)
	switch {
	case f.Kind == core.Hello:
		g.conn.Send(core.Frame{Kind: core.Welcome}.Append(nil))
	case f.Kind == core.Ping:
		g.conn.Send(core.Frame{Kind: core.Ping}.Append(nil))
	case f.Kind == core.Tell:
		g.tells.Add(1)
	case f.Kind == core.Ask && !f.IsAckRequest():
		g.conn.Send(core.Frame{Kind: core.Answer, Number: f.Number}.Append(nil))
	}
	return err
}

func TestTellsFlowWithoutAcknowledgementsUpToALimit(t *testing.T) {
	inBubble(t, func(t *testing.T, p pair) {
		var g minorityGateway
		listener, err := p.net.Node("gate:1").Listen("gate:1", func(stream transport.Conn) {
			g.conn = framing.New(core.FrameMax, &g)
			g.conn.Attach(stream)
		})
		require.NoError(t, err)
		defer listener.Close()
		c := p.connect(t, client.Config{})
		time.Sleep(time.Second)
		const fitting = 255 // a little less than 64 MiB
		api, reading := client.Actor[string](c, "/user/api"), strings.Repeat("x", 256<<10)
		began := time.Now()
		for range fitting {
			api.Tell(reading)
		}
		require.Less(t, time.Since(began), time.Second)
		synctest.Wait()
		require.EqualValues(t, fitting, g.tells.Load())

		go func() {
			for range 10 {
				api.Tell(reading)
			}
		}()
		time.Sleep(time.Second)
		synctest.Wait()
		require.EqualValues(t, fitting+1, g.tells.Load(), "the client's memory must not grow without a limit")
		require.ErrorContains(t, c.Close(context.Background()), "hasn't acknowledged")
	})
}

package troupetest_test

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// greeter is a service that greets each TCP client. It records the listener of each call of setup.
type greeter struct{ listeners []*net.TCPListener }

func (g *greeter) setup(n *troupe.Node) error {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return err
	}
	g.listeners = append(g.listeners, l)
	return n.ServeConns(l, func(_ context.Context, conn net.Conn) { _, _ = io.WriteString(conn, "hello") })
}

func requireClosed(t testing.TB, listeners ...*net.TCPListener) {
	t.Helper()
	require.NotEmpty(t, listeners)
	for _, l := range listeners {
		require.ErrorIs(t, l.Close(), net.ErrClosed)
	}
}

func TestTheSimulatorClosesAListener(t *testing.T) {
	var g greeter
	require.NoError(t, simtest.Measure(1, func(w *simtest.World) {
		s := troupetest.Simulate(w, g.setup)
		w.Until("the nodes are up", time.Minute, w.AllUp(s.Add("a"), s.Add("b")))
		attached := w.Node("attached", simtest.Clustered{Open: func(_ *simtest.Node, cl *cluster.Cluster) error {
			_, err := troupe.Attach(cl, troupe.Backend{}, troupe.Settings{}, g.setup)
			return err
		}})
		w.Until("the node that has called Attach itself is up", time.Minute, w.AllUp(attached))
		require.Len(t, g.listeners, 3)
		requireClosed(t, g.listeners...)
	}))
}

func TestANodeInMemoryServesAListener(t *testing.T) {
	var g greeter
	n := troupetest.Start(t, g.setup)
	n.Restart()
	requireClosed(t, g.listeners[0])
	conn, err := net.Dial("tcp", g.listeners[1].Addr().String())
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	greeting, err := io.ReadAll(conn)
	require.NoError(t, err)
	require.Equal(t, "hello", string(greeting))
}

func TestASocketDoesNotStopVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g greeter
		troupetest.Start(t, g.setup)
		requireClosed(t, g.listeners...)
		time.Sleep(time.Second) // would never return if a goroutine waited for the socket
	})
}

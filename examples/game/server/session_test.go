package server

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// oneNode is a node with all roles, whose clients connect through pipes in memory.
type oneNode struct {
	*troupetest.Node
	t     *testing.T
	rooms *troupe.Entities[RoomMessage]
}

func onOneNode(t *testing.T, test func(t *testing.T, n *oneNode)) {
	synctest.Test(t, func(t *testing.T) {
		n := &oneNode{t: t}
		n.Node = troupetest.Start(t, func(node *troupe.Node) error {
			n.rooms = startRooms(node)
			return nil
		}, troupetest.Config{Roles: []string{"world", "compute"}, Local: []any{command{}, rejoin{}, tick{}}})
		test(t, n)
	})
}

type client struct {
	net.Conn
	t     *testing.T
	lines *bufio.Scanner
}

func (n *oneNode) connect() client {
	near, far := net.Pipe()
	served := make(chan struct{})
	go func() {
		defer close(served)
		defer far.Close()
		serve(n.t.Context(), far, n.System(), n.rooms)
	}()
	n.t.Cleanup(func() {
		near.Close()
		<-served
	})
	c := client{near, n.t, bufio.NewScanner(near)}
	require.Equal(n.t, help, c.next())
	return c
}

func (c client) next() string {
	c.t.Helper()
	require.True(c.t, c.lines.Scan(), "the connection has ended")
	return c.lines.Text()
}

// ask sends a line, and returns the next line that isn't a frame.
func (c client) ask(line string) string {
	c.t.Helper()
	go fmt.Fprintln(c, line) // a pipe has no buffer, and the gateway may be writing too
	for {
		if answer := c.next(); !strings.HasPrefix(answer, "tick ") {
			return answer
		}
	}
}

func (c client) tick() (tick int) {
	c.t.Helper()
	_, err := fmt.Sscanf(c.next(), "tick %d", &tick)
	require.NoError(c.t, err)
	return tick
}

func TestTheMonsterCatchesAPlayer(t *testing.T) {
	onOneNode(t, func(t *testing.T, n *oneNode) {
		ada := n.connect()
		require.Equal(t, "welcome, ada", ada.ask("join lobby ada\r"))
		require.Equal(t, "order 1 at tick 0: walking to {30 5}", ada.ask("go 30 5"))
		require.Equal(t, "tick 20: monster {9 5} after 9 steps, ada {20 5} bitten 0", ada.next())
		ada.next()
		ada.next()
		require.Equal(t, "tick 80: monster {30 5} after 39 steps, ada {30 5} bitten 20", ada.next())
	})
}

func TestBadInputGetsAnAnswer(t *testing.T) {
	onOneNode(t, func(t *testing.T, n *oneNode) {
		c := n.connect()
		for _, line := range []string{"", "go 1 1", "join lobby", "join lobby a b", "join lobby \x1b[2J", "join lobby " + strings.Repeat("a", 17)} {
			require.Equal(t, "error: "+help, c.ask(line), "%q", line)
		}
		require.Equal(t, "welcome, ada", c.ask("join lobby ada"))
		require.Equal(t, "error: you have already joined a room", c.ask("join attic ada"))
		for _, line := range []string{"go", "go 1", "go -1 1", "go 1 100", "go x y"} {
			require.Equal(t, "error: "+help, c.ask(line), "%q", line)
		}
		require.Equal(t, "error: that line is too long; goodbye", c.ask(strings.Repeat("a", 1000)))
		require.False(t, c.lines.Scan())
	})
}

func TestARefusedPlayerMayTryAgain(t *testing.T) {
	onOneNode(t, func(t *testing.T, n *oneNode) {
		late := n.connect()
		n.connect().ask("join lobby ada")
		require.Equal(t, "error: "+errRefused.Error(), late.ask("join lobby ada"))
		for i := range playersMax - 1 {
			require.Contains(t, n.connect().ask(fmt.Sprint("join lobby p", i)), "welcome")
		}
		require.Equal(t, "error: "+errRefused.Error(), late.ask("join lobby bert"))
		require.Equal(t, "welcome, bert", late.ask("join attic bert"))
	})
}

func TestASlowClientSkipsFramesAndDelaysNobody(t *testing.T) {
	onOneNode(t, func(t *testing.T, n *oneNode) {
		slow, quick := n.connect(), n.connect()
		for name, c := range map[string]client{"slow": slow, "quick": quick} {
			c.ask("fast")
			c.ask("join lobby " + name)
		}
		for want := 1; want <= 60; want++ {
			require.Equal(t, want, quick.tick())
		}
		require.Equal(t, 1, slow.tick(), "the frame that was being written")
		require.Greater(t, slow.tick(), 50)
		require.Contains(t, slow.ask("go 1 1"), "order 1 ")

		for strings.Contains(quick.next(), "slow") { // a client that reads nothing more is disconnected
		}
		require.False(t, slow.lines.Scan())
	})
}

func TestAnEmptyRoomEnds(t *testing.T) {
	onOneNode(t, func(t *testing.T, n *oneNode) {
		ada := n.connect()
		ada.ask("join lobby ada")
		for ada.tick() < 300*ticksPerSecond { // longer than an idle entity normally lives
		}
		require.NoError(t, ada.Close())
		time.Sleep(time.Second) // virtual time

		bert := n.connect()
		bert.ask("join lobby bert")
		require.Contains(t, bert.ask("go 1 1"), "at tick 0:")
	})
}

func TestANodeWithoutARoleIsRefused(t *testing.T) {
	troupetest.Start(t, func(n *troupe.Node) error {
		require.ErrorContains(t, Setup(n, "127.0.0.1:0"), "pass -roles")
		return nil
	})
}

package main

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/testkit/multinode"
)

func TestMain(m *testing.M) { multinode.Main(m, main) }

// ownHost returns a loopback address that belongs to this process, because the demo needs a range of
// ports.
func ownHost() string {
	pid := os.Getpid()
	return fmt.Sprintf("127.%d.%d.%d", 128+pid>>16, pid>>8&255, pid&255)
}

func TestTheDemoDoesWhatItAnnounces(t *testing.T) {
	if testing.Short() {
		t.Skip("starts seven processes")
	}
	demo := multinode.New(t, multinode.Config{Timeout: 2 * time.Minute}).Start("demo", multinode.Self("-host", ownHost(), "-port", "19400"))
	world, err := strconv.Atoi(demo.Line(`^world-1 +│ process (\d+)`))
	require.NoError(t, err)
	conn, err := net.Dial("tcp", strings.Replace(demo.Line(`^  nc (.*)`), " ", ":", 1))
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(2*time.Minute)))
	lines := bufio.NewScanner(conn)
	next := func() string {
		require.True(t, lines.Scan(), "the connection has ended")
		return lines.Text()
	}
	ask := func(line string) string {
		_, err := fmt.Fprintln(conn, line)
		require.NoError(t, err)
		for {
			if answer := next(); !strings.HasPrefix(answer, "tick ") { // frames arrive between the answers
				return answer
			}
		}
	}
	require.Contains(t, next(), "type join ROOM NAME")
	require.Equal(t, "welcome, ada", ask(demo.Line(`^  (join .*)`)))
	require.Contains(t, ask(demo.Line(`^  (go .*)`)), "order 1 ")
	for !strings.Contains(next(), "bot0") {
	}

	require.NoError(t, syscall.Kill(world, syscall.SIGTERM))
	demo.Line(`^world-1 +│ process`)
	require.Contains(t, ask("go 1 1"), "order 2 ")
	require.Equal(t, 0, demo.Stop(os.Interrupt))
}

func TestTheDemoRefusesVariablesThatItsFlagsWouldOverride(t *testing.T) {
	for _, variable := range []string{"TROUPE_CLUSTER_LISTEN", "TROUPE_CLUSTER_SEEDS", "TROUPE_MANAGEMENT_LISTEN"} {
		t.Run(variable, func(t *testing.T) {
			t.Setenv(variable, "127.0.0.1:1")
			_, err := newDemo(ownHost(), 19420)
			require.ErrorContains(t, err, variable+" can't apply to all the nodes")
		})
	}
}

func TestTheDemoUsesTheTokenAndTheLogLevelOfItsVariables(t *testing.T) {
	t.Setenv("TROUPE_MANAGEMENT_TOKEN", "0123456789abcdef")
	t.Setenv("TROUPE_SYSTEM_LOG_LEVELS", "{/: debug}")
	d, err := newDemo(ownHost(), 19420)
	require.NoError(t, err)
	require.Equal(t, "0123456789abcdef", d.token)
	require.NotContains(t, d.nodes[0].Args, "-log")
}

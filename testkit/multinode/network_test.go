package multinode_test

import (
	"crypto/tls"
	"fmt"
	"net"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/testkit/multinode"
)

// peers holds three external programs that talk over TLS. Peer a is a child of its role's process.
type peers struct {
	*multinode.Cluster
	t *testing.T
}

func onEachNetwork(t *testing.T, test func(*testing.T, peers)) {
	t.Parallel()
	for title, namespaces := range map[string]bool{"proxies": false, "namespaces": true} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			if runtime.GOOS == "windows" {
				t.Skip("Windows has no faults between nodes")
			}
			p := peers{multinode.New(t, multinode.Config{Roles: []string{"a", "b", "c"}, Namespaces: namespaces}), t}
			if namespaces && !p.UsesNamespaces() {
				require.Error(t, exec.Command("unshare", "-n", "ip", "tuntap", "add", "mode", "tun").Run(), "namespaces are permitted, but not used")
				t.Skip("namespaces aren't permitted")
			}
			for _, started := range []*multinode.Process{p.Start("a", multinode.Self("parent", "peer")), p.Start("b", multinode.Self("peer")), p.Start("c", multinode.Self("peer"))} {
				started.Line("ready")
			}
			test(t, p)
		})
	}
}

func (p peers) tell(role string, words ...any) {
	_, err := fmt.Fprintln(p.Process(role).Stdin(), words...)
	require.NoError(p.t, err)
}

func (p peers) connect(from, to string) {
	p.tell(from, "dial", to, p.Addr(to))
	require.Equal(p.t, "<nil>", p.Process(from).Line("dialed "+to+" (.*)"))
}

// passes sends a line, and returns how long it took to arrive.
func (p peers) passes(from, to, text string) time.Duration {
	began := time.Now()
	p.tell(from, "send", to, text)
	p.Process(to).Line(fmt.Sprintf("got %.20s$", text))
	return time.Since(began)
}

// lacks waits long enough for a text to arrive, and requires that it hasn't.
func (p peers) lacks(role, text string) {
	p.t.Helper()
	time.Sleep(100 * time.Millisecond)
	require.NotContains(p.t, p.Process(role).Output(), text)
}

func TestACutAffectsOnePairInOneDirection(t *testing.T) {
	onEachNetwork(t, func(t *testing.T, p peers) {
		p.connect("a", "b")
		p.connect("b", "a")
		p.connect("c", "b")
		p.connect("a", "c")
		p.passes("b", "a", "before")
		p.passes("a", "b", "before")

		p.CutOneWay("a", "b")
		p.tell("a", "send", "b", "dialer")
		p.tell("a", "answer", "listener")
		p.passes("c", "b", "other-source")
		p.passes("a", "c", "other-target")
		p.passes("b", "a", "opposite")
		p.lacks("b", "dialer")
		p.lacks("b", "listener")

		p.Heal()
		p.Process("b").Line("got (dialer|listener)")
		p.Process("b").Line("got (dialer|listener)")
	})
}

func TestAPartitionIsSilentAndSurvivesARestart(t *testing.T) {
	onEachNetwork(t, func(t *testing.T, p peers) {
		p.connect("a", "b")
		p.connect("b", "c")
		p.Partition("a")
		p.Kill("a")
		p.tell("c", "dial", "a", p.Addr("a"))
		p.passes("b", "c", "same-side")
		p.lacks("b", "closed")
		p.lacks("c", "dialed a") // a refusal would prove that a is dead

		p.Restart("a")
		p.Process("a").Line("ready")
		p.tell("a", "dial", "b", p.Addr("b"))
		own, err := tls.Dial("tcp", p.Addr("a"), &tls.Config{InsecureSkipVerify: true})
		require.NoError(t, err, "the test itself is on no side")
		require.NoError(t, own.Close())
		p.lacks("a", "dialed b")

		p.Heal()
		p.Process("a").Line("dialed b <nil>")
		p.Process("c").Line("dialed a <nil>")
	})
}

func TestADeadNodeRefusesConnections(t *testing.T) {
	onEachNetwork(t, func(t *testing.T, p peers) {
		p.Kill("b")
		p.tell("a", "dial", "b", p.Addr("b"))
		p.Process("a").Line("dialed b .*connection refused")
	})
}

func TestThePortOfANodeIsClosedBeforeKillReturns(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("elsewhere, a process that a parallel test starts can keep the port open for a moment")
	}
	c := multinode.New(t, multinode.Config{Roles: []string{"a"}})
	for range 20 {
		c.Start("a", multinode.Self("peer")).Kill()
		_, err := net.Dial("tcp", c.Addr("a"))
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
	}
}

func TestDelayAndThrottleSlowDownTheChosenLink(t *testing.T) {
	onEachNetwork(t, func(t *testing.T, p peers) {
		p.connect("a", "b")
		p.connect("c", "b")
		p.Delay("a", "b", 200*time.Millisecond)
		require.GreaterOrEqual(t, p.passes("a", "b", "late"), 200*time.Millisecond)
		p.Delay("a", "b", 0)
		p.Throttle("a", "b", 100_000)
		require.GreaterOrEqual(t, p.passes("a", "b", strings.Repeat("x", 30_000)), 290*time.Millisecond)

		p.Throttle("a", "b", 1)
		p.tell("a", "send", "b", strings.Repeat("y", 1000))
		p.passes("c", "b", strings.Repeat("z", 1000))
		p.lacks("b", "yyy")
	})
}

func TestOneNodeIsCutFromItsDatabase(t *testing.T) {
	onEachNetwork(t, func(t *testing.T, p peers) {
		database := func(name string) {
			addr := p.FreeAddr()
			p.Start(name, multinode.Program{Args: []string{"peer"}, Env: []string{"TROUPE_CLUSTER_LISTEN=" + addr}}).Line("ready")
			p.AddService("db", addr)
		}
		database("db")
		for _, role := range []string{"a", "b"} {
			p.tell(role, "dial", "db", p.ServiceAddr(role, "db"))
			p.Process(role).Line("dialed db <nil>")
		}
		p.connect("a", "b")
		p.Cut("a", "db")
		p.tell("a", "send", "db", "held")
		p.passes("b", "db", "other-node")
		p.passes("a", "b", "cluster")
		p.lacks("db", "held")
		p.Heal()
		p.Process("db").Line("got held")

		database("standby")
		p.tell("a", "dial", "standby", p.ServiceAddr("a", "db"))
		p.passes("a", "standby", "failover")
	})
}

func TestTheTestReachesAFurtherPortOfARole(t *testing.T) {
	onEachNetwork(t, func(t *testing.T, p peers) {
		addr := p.Port("b", "http")
		require.Equal(t, addr, p.Port("b", "http"))
		require.NotEqual(t, addr, p.Port("c", "http"))
		p.Kill("b")
		p.Start("b", multinode.Program{Args: []string{"peer"}, Env: []string{"TROUPE_CLUSTER_LISTEN=" + addr}}).Line("ready")
		p.Partition("b")
		c, err := tls.Dial("tcp", addr, &tls.Config{InsecureSkipVerify: true})
		require.NoError(t, err)
		require.NoError(t, c.Close())
	})
}

func TestNamespacesChangeNoInterfaceOfTheMachine(t *testing.T) {
	t.Parallel()
	addrs := func() string {
		all, err := net.InterfaceAddrs()
		require.NoError(t, err)
		return fmt.Sprint(all)
	}
	if !multinode.New(t, multinode.Config{Roles: []string{"a", "b"}, Namespaces: true}).UsesNamespaces() {
		t.Skip("namespaces aren't permitted")
	}
	require.NotContains(t, addrs(), "127.77.")
	require.Contains(t, addrs(), "127.0.0.1/8")
}

//go:build linux

package failover_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/internal/baseline"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/internal/testing/measured"
	"github.com/troupe-go/troupe/internal/testing/netns"
	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/testkit/multinode"
)

// family describes the addresses of a network, in which each node has a subnet of its own.
type family struct {
	format string // formats an address from the numbers of the subnet and the host
	suffix string // follows an address in the command "ip address add"
}

var (
	ipv4 = family{"10.78.%d.%d", "/24"}
	ipv6 = family{"fd78:%d::%d", "/64 nodad"}
)

func (f family) gateway(position int) string { return fmt.Sprintf(f.format, position+1, 1) }
func (f family) host(position int) string    { return fmt.Sprintf(f.format, position+1, 2) }

// skipWithoutNamespaces skips a test that can't create its network.
func skipWithoutNamespaces(t *testing.T) {
	skipUnlessEnabled(t)
	space, err := netns.New()
	if err != nil {
		t.Skip("needs root and ip: ", err)
	}
	space.Close()
}

// newSpace returns a network namespace. It has no name, so it disappears with the test's processes.
func newSpace(t *testing.T) *netns.Namespace {
	space, err := netns.New()
	require.NoError(t, err)
	t.Cleanup(space.Close)
	return space
}

// sysctl sets a network parameter of a namespace, which doesn't affect the machine's own network.
func sysctl(t *testing.T, space *netns.Namespace, name, value string) {
	require.NoError(t, space.Do(func() error { return os.WriteFile("/proc/sys/net/"+name, []byte(value), 0) }))
}

// route moves each node into a namespace of its own, and returns the router that connects them.
func (c *cluster) route(f family) (router *netns.Namespace) {
	router = newSpace(c.t)
	sysctl(c.t, router, "ipv4/ip_forward", "1")
	if f == ipv6 {
		sysctl(c.t, router, "ipv6/conf/all/forwarding", "1")
	}
	for i, n := range c.nodes {
		n.space, n.listen = newSpace(c.t), net.JoinHostPort(f.host(i), "2551")
		port := fmt.Sprint("port", i)
		require.NoError(c.t, router.IP("link add "+port+" type veth peer name eth0 netns "+n.space.Path(),
			"address add "+f.gateway(i)+f.suffix+" dev "+port, "link set "+port+" up"))
		require.NoError(c.t, n.space.IP("address add "+f.host(i)+f.suffix+" dev eth0", "link set eth0 up", "route add default via "+f.gateway(i)))
	}
	return router
}

// useTLS gives the nodes certificates instead of a secret.
func (c *cluster) useTLS(f family) {
	var hosts []string
	for i := range c.nodes {
		hosts = append(hosts, f.host(i))
	}
	ca, dir := testca.New(hosts...), testca.Dir(c.t.TempDir())
	require.NoError(c.t, dir.Show(ca.Issue()))
	require.NoError(c.t, dir.Trust(ca))
	cert, key, authorities := dir.Files()
	for _, n := range c.nodes {
		n.program.Env, n.program.Args = nil, []string{"-tls", cert + "," + key + "," + authorities}
	}
}

// clampSegments makes the router lower the maximum segment size of connections, as tunnels do.
const clampSegments = `table inet clamp {
	chain forward {
		type filter hook forward priority 0
		tcp flags & syn == syn tcp option maxseg size set 1200
	}
}`

func TestAKillAcrossARouterFailsOverWithinASecond(t *testing.T) {
	skipWithoutNamespaces(t)
	words := multinode.Program{Path: build(t, baseline.Working(t), firstProgram(t)), Env: []string{secret}}
	for name, prepare := range map[string]func(*cluster){
		"a secret": func(c *cluster) { c.route(ipv4) },
		"a secret without encryption": func(c *cluster) {
			c.route(ipv4)
			for _, n := range c.nodes {
				n.program.Args = []string{"-plaintext"}
			}
		},
		"TLS": func(c *cluster) {
			c.route(ipv4)
			c.useTLS(ipv4)
		},
		"IPv6": func(c *cluster) { c.route(ipv6) },
		"no TCP timestamps on one node": func(c *cluster) {
			c.route(ipv4)
			sysctl(c.t, c.nodes[youngest].space, "ipv4/tcp_timestamps", "0")
		},
		"probing of the path's MTU": func(c *cluster) {
			c.route(ipv4)
			sysctl(c.t, c.nodes[youngest].space, "ipv4/tcp_mtu_probing", "2")
		},
		"a clamped segment size": func(c *cluster) {
			nft := exec.Command("nft", "-f", "-")
			nft.Stdin, nft.Stderr = strings.NewReader(clampSegments), c.t.Output()
			require.NoError(c.t, c.route(ipv4).Do(nft.Run))
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, words)
			prepare(c)
			c.start()
			gap := c.kill(youngest)
			t.Log("all players have answered again after", gap.Round(time.Millisecond))
			measured.AtMost(t, gap, time.Second, "the time until all players answer again")
		})
	}
}

// transparentProxy configures HAProxy to accept connections for any address, and to connect to that
// address from the address and the port of the client.
const transparentProxy = `global
	maxconn 200
listen nodes
	mode tcp
	timeout connect 5s
	timeout client 1h
	timeout server 1h
	bind 0.0.0.0:2551 transparent
	source 0.0.0.0 usesrc client
	server original *
`

// divert makes the router deliver all packets from and to a node to its own sockets, instead of
// forwarding them. It returns a function that starts the proxy there.
func (c *cluster) divert(router *netns.Namespace, position int) (startProxy func() *multinode.Process) {
	sysctl(c.t, router, "ipv4/conf/all/rp_filter", "0")
	commands := []string{"route add local default dev lo table 100", fmt.Sprintf("rule add iif port%d table 100", position)}
	for i := range c.nodes {
		sysctl(c.t, router, fmt.Sprintf("ipv4/conf/port%d/rp_filter", i), "0")
		commands = append(commands, fmt.Sprintf("rule add iif port%d to %s table 100", i, ipv4.host(position)))
	}
	require.NoError(c.t, router.IP(commands...))
	file := filepath.Join(c.t.TempDir(), "haproxy.cfg")
	require.NoError(c.t, os.WriteFile(file, []byte(transparentProxy), 0o644))
	return func() *multinode.Process {
		return c.run("haproxy", router, multinode.Program{Path: "haproxy", Args: []string{"-db", "-f", file}})
	}
}

// requireSameAddresses checks that both ends of a connection to a node's port see the same addresses
// and ports, so that only the segment size can reveal the proxy. The node must not be running yet.
func (c *cluster) requireSameAddresses(from, to *node) {
	var listener net.Listener
	require.NoError(c.t, to.space.Do(func() (err error) {
		listener, err = net.Listen("tcp", to.listen)
		return err
	}))
	defer listener.Close()
	var dialed net.Conn
	c.await("the proxy accepts a connection", func() (err error) {
		dialed, err = from.dial(c.t.Context(), "tcp", to.listen)
		return err
	})
	defer dialed.Close()
	require.NoError(c.t, listener.(*net.TCPListener).SetDeadline(time.Now().Add(patience)))
	accepted, err := listener.Accept()
	require.NoError(c.t, err)
	defer accepted.Close()
	require.Equal(c.t, dialed.LocalAddr().String(), accepted.RemoteAddr().String())
	require.Equal(c.t, dialed.RemoteAddr().String(), accepted.LocalAddr().String())
}

func TestTheRestartOfATransparentProxyMovesNothing(t *testing.T) {
	skipWithoutNamespaces(t)
	// However long the restart takes on a slow machine, only a false proof can remove a member.
	env := []string{secret, "TROUPE_CLUSTER_DOWNING_KEEP_MAJORITY_STABLE_AFTER=10m"}
	working := multinode.Program{Path: build(t, baseline.Working(t), forgetfulProgram(t)), Env: env}
	released := multinode.Program{Path: build(t, baseline.Released(t), forgetfulProgram(t)), Env: env}
	for name, programs := range map[string]struct{ behindProxy, others multinode.Program }{
		"one release":                           {working, working},
		"the previous release behind the proxy": {released, working},
		"the previous release elsewhere":        {working, released},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, programs.others)
			c.nodes[youngest].program = programs.behindProxy
			startProxy := c.divert(c.route(ipv4), youngest)
			proxy := startProxy()
			c.requireSameAddresses(c.nodes[web], c.nodes[youngest])
			c.start()

			proxy.Kill()
			c.awaitView("the nodes have noticed the outage", func(v adminapi.Members) bool {
				require.Len(t, v.Members, size)
				return len(v.Unreachable) > 0
			})
			startProxy()
			c.awaitView("the nodes reach each other again", isComplete)

			for player := range players {
				total, err := c.score(t.Context(), player)
				require.NoError(t, err)
				require.Equal(t, 2, total, "player %d has moved, and lost its total", player)
			}
			for _, n := range c.nodes {
				require.NotContains(t, n.Output(), "the lifeline shows that the process has ended")
			}
		})
	}
}

package membership_test

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/netfault"
)

// verdict is how long the cluster takes to declare an unreachable node dead, plus a margin.
const verdict = 12 * time.Second

func TestNodesWithOnlyIPv6FormACluster(t *testing.T) {
	l := newLab(t)
	for i := range labSize {
		l.ip(i, "addr del %s/24 dev eth0", v4(i, 2))
	}
	l.startAll("["+v6(0, 2)+"]:2551", "["+v6(1, 2)+"]:2551", "["+v6(2, 2)+"]:2551")
}

// Each host passes its address to its node in POD_IP, as Kubernetes does. The host also has another
// address, which is listed first.
func TestNodesThatListenOnPodIPFormACluster(t *testing.T) {
	l := newLab(t)
	for i := range labSize {
		l.ip(i, "addr add 10.99.99.99/32 dev lo")
		l.env = []string{"POD_IP=" + v4(i, 2)}
		l.start("${POD_IP}:2551", "", v4(0, 2)+":2551", v4(1, 2)+":2551")
		l.addrs[i] = v4(i, 2) + ":2551"
	}
	l.together()
}

// The host names resolve to both IPv4 and IPv6 addresses. One host can't be reached over IPv6, so the
// other nodes have to find the family that works.
func TestDualStackNodesFindTheAddressFamilyThatWorks(t *testing.T) {
	l := newLab(t)
	names := ""
	for i := range labSize {
		names += fmt.Sprintf("%s host%d\n%s host%d\n", v6(i, 2), i, v4(i, 2), i)
	}
	require.NoError(t, os.WriteFile(l.hosts, []byte(names), 0o644))
	l.ip(router, "route replace blackhole %s/128", v6(1, 2)) // packets are dropped silently
	for i := range labSize {
		name := fmt.Sprintf("host%d:2551", i)
		l.start("[::]:2551", name, "host0:2551", "host1:2551", "host2:2551")
	}
	l.together()
}

// The first node is in a private network. Others reach it at a port of the router.
func TestANodeBehindNATJoinsTheCluster(t *testing.T) {
	l := newLab(t)
	outside := v4(0, 1) + ":4001"
	l.forward(outside, v4(0, 2)+":2551")
	l.start(v4(0, 2)+":2551", outside, outside)
	for i := 1; i < labSize; i++ {
		l.start(v4(i, 2)+":2551", v4(i, 2)+":2551", outside)
	}
	l.together()
}

// The host gets a new address, as after a new DHCP lease, and its name resolves to the new address.
func TestANodeStaysAMemberWhenItsHostChangesItsAddress(t *testing.T) {
	l := newLab(t)
	name := func(n int) {
		require.NoError(t, os.WriteFile(l.hosts, fmt.Appendf(nil, "%s host0\n%s host1\n%s host2\n", v4(0, 2), v4(1, n), v4(2, 2)), 0o644))
	}
	name(2)
	for i := range labSize {
		l.start("0.0.0.0:2551", fmt.Sprintf("host%d:2551", i), "host0:2551", "host1:2551", "host2:2551")
	}
	l.together()
	name(3) // update the name first: dialing the old address blocks for five seconds
	l.ip(1, "addr flush dev eth0 scope global")
	l.address(1, 3)
	l.stays(1)
}

// stays checks that a node whose connections have just been cut remains a member, and that
// messages reach it again.
func (l *lab) stays(node int) {
	l.t.Helper()
	began := time.Now()
	for over := time.After(verdict); ; {
		select {
		case r := <-l.reports:
			require.NotEqual(l.t, "ended", r.word, "%s has left the cluster: %s", l.addrs[r.from], r.about)
			if r.word == "view" && r.at.After(began) {
				require.Equal(l.t, labSize, strings.Count(r.about, "=up"), r.about)
				l.t.Logf("%s after %v: %s", l.addrs[r.from], r.at.Sub(began), r.about)
			}
			continue
		case <-over:
		}
		break
	}
	for from := range labSize {
		if from != node {
			l.message(from, node, 100+from)
		}
	}
}

// message sends a message of some size from one node to another.
func (l *lab) message(from, to, size int) {
	l.t.Helper()
	_, err := fmt.Fprintf(l.inputs[from], "send %s %d\n", l.addrs[to], size)
	require.NoError(l.t, err)
	_, err = l.wait("a message", 1, func(r report) bool { return r.from == to && r.word == "got" && r.about == strconv.Itoa(size) })
	require.NoError(l.t, err)
}

// Oversized packets to one host are dropped, and only the router reports that.
func TestALargeMessageCrossesALinkWithASmallMTU(t *testing.T) {
	l := newLab(t)
	l.ip(router, "link set eth1 mtu 1280")
	l.startAll(v4(0, 2)+":2551", v4(1, 2)+":2551", v4(2, 2)+":2551")
	l.message(0, 1, 1<<20)
}

// The router forgets the connections of one host, as a firewall does when it restarts. Packets on those
// connections are dropped, but new connections work.
func TestANodeStaysAMemberWhenAFirewallForgetsItsConnections(t *testing.T) {
	l := newLab(t)
	l.startAll(v4(0, 2)+":2551", v4(1, 2)+":2551", v4(2, 2)+":2551")
	for _, line := range strings.Split(l.sockets(1), "\n")[1:] {
		// sl local_address rem_address st …, in hexadecimal; 01 is ESTABLISHED
		fields := strings.Fields(line)
		if len(fields) < 4 || fields[3] != "01" {
			continue
		}
		for _, end := range fields[1:3] {
			port, err := strconv.ParseInt(end[strings.Index(end, ":")+1:], 16, 32)
			require.NoError(t, err)
			if port != 2551 {
				l.ip(router, "rule add iif eth1 ipproto tcp sport %d table 100", port)
				l.ip(router, "rule add iif eth1 ipproto tcp dport %d table 100", port)
			}
		}
	}
	// Cut all connections at once. One that outlived the others would pass the check that their loss triggers.
	l.ip(router, "route add blackhole default table 100")
	l.stays(1)
}

// forwardEnv makes a process forward connections: "from=to".
const forwardEnv = "TROUPE_BENCH_FORWARD"

// runForward is the program of a router. It prints a line when it listens.
func runForward(addrs string) error {
	from, to, _ := strings.Cut(addrs, "=")
	proxy, err := netfault.Start(from, to)
	if err != nil {
		return err
	}
	defer proxy.Close()
	fmt.Println("listening")
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}

// forward makes the router pass connections on.
func (l *lab) forward(from, to string) {
	l.t.Helper()
	l.nodes.Start("router", l.program(router, forwardEnv+"="+from+"="+to)).Line("listening")
}

package sockowner

import (
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// connection is a TCP connection within this process.
type connection struct {
	listener         net.Listener
	dialer, acceptor *net.TCPConn
}

func connect(t *testing.T, listen, host string) connection {
	l, err := net.Listen("tcp", net.JoinHostPort(listen, "0"))
	if err != nil {
		t.Skip("this machine lacks the address:", err)
	}
	t.Cleanup(func() { _ = l.Close() })
	_, port, _ := net.SplitHostPort(l.Addr().String())
	dialer, err := net.Dial("tcp", net.JoinHostPort(host, port))
	require.NoError(t, err)
	acceptor, err := l.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { _, _ = dialer.Close(), acceptor.Close() })
	return connection{l, dialer.(*net.TCPConn), acceptor.(*net.TCPConn)}
}

func seenBy(c net.Conn, dialed bool) Conn {
	return Conn{c.LocalAddr().(*net.TCPAddr).AddrPort(), c.RemoteAddr().(*net.TCPAddr).AddrPort(), dialed}
}

// eachWay runs test on a new connection for each kind of address, with and without netlink.
func eachWay(t *testing.T, test func(t *testing.T, c connection, find lookup)) {
	for source, find := range map[string]lookup{"netlink": find, "tables": searchTables} {
		for _, hosts := range [][2]string{{"127.0.0.1", "127.0.0.1"}, {"127.0.0.2", "127.0.0.2"}, {"::1", "::1"}, {"::", "127.0.0.1"}} {
			t.Run(source+" "+hosts[0], func(t *testing.T) { test(t, connect(t, hosts[0], hosts[1]), find) })
		}
	}
}

var user = uint32(os.Geteuid())

// requireOwned requires that the other end of c belongs to the test's user, and to no other.
func requireOwned(t *testing.T, c Conn, find lookup) {
	t.Helper()
	// The kernel may skip a row of a table if other sockets close while it is being read. A node then
	// dials again.
	retrying := func(user uint32) (err error) {
		for range 10 {
			if err = verify(c, find, user); err != errNoOwner {
				break
			}
		}
		return err
	}
	require.NoError(t, retrying(user))
	require.Equal(t, &OtherUserError{UID: user}, retrying(user+1))
}

func TestBothEndsFindTheirUser(t *testing.T) {
	eachWay(t, func(t *testing.T, c connection, find lookup) {
		requireOwned(t, seenBy(c.dialer, true), find)
		requireOwned(t, seenBy(c.acceptor, false), find)
	})
}

func TestADialerThatHasClosedIsRefused(t *testing.T) {
	for title, linger := range map[string]int{"orderly": -1, "reset": 0} {
		t.Run(title, func(t *testing.T) {
			eachWay(t, func(t *testing.T, c connection, find lookup) {
				require.NoError(t, c.dialer.SetLinger(linger))
				require.NoError(t, c.dialer.Close())
				_, _ = io.ReadAll(c.acceptor)
				require.ErrorIs(t, verify(seenBy(c.acceptor, false), find, user), errNoOwner)
			})
		})
	}
}

func TestAnAcceptorThatHasClosedIsJudgedByItsListener(t *testing.T) {
	eachWay(t, func(t *testing.T, c connection, find lookup) {
		require.NoError(t, c.acceptor.Close())
		requireOwned(t, seenBy(c.dialer, true), find)
	})
}

func TestAListenerCountsOnlyForADialerOnItsMachine(t *testing.T) {
	local, here, away := netip.MustParseAddrPort("127.0.0.1:1"), netip.MustParseAddrPort("127.0.0.1:2"), netip.MustParseAddrPort("192.0.2.1:2")
	if own, _ := isOwnAddress(away.Addr()); own {
		t.Skip("this machine lets a process bind every address")
	}
	finds := func(s socket) lookup { return func(_, _ netip.AddrPort) (socket, error) { return s, nil } }
	listener := finds(socket{uid: 7, listening: true, held: true})
	require.ErrorIs(t, verify(Conn{local, here, false}, listener, 7), errNoOwner)
	require.ErrorIs(t, verify(Conn{local, here, true}, finds(socket{}), 0), errNoOwner)
	require.NoError(t, verify(Conn{local, away, true}, listener, 8))
	require.NoError(t, verify(Conn{local, away, false}, finds(socket{}), 8))
}

func TestAUserIsRecognisedAcrossUserNamespaces(t *testing.T) {
	const variable = "TROUPE_TEST_LISTENER"
	if addr := os.Getenv(variable); addr != "" {
		c, err := net.Dial("tcp", addr)
		require.NoError(t, err)
		defer c.Close()
		_, err = c.Read(make([]byte, 1))
		require.NoError(t, err)
		require.NoError(t, Verify(seenBy(c, true)))
		return
	}
	l := connect(t, "127.0.0.1", "127.0.0.1").listener
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), variable+"="+l.Addr().String())
	child.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER, UidMappings: []syscall.SysProcIDMap{{ContainerID: 4711, HostID: int(user), Size: 1}}}
	if err := child.Start(); err != nil {
		t.Skip("this machine allows no user namespaces:", err)
	}
	c, err := l.Accept()
	require.NoError(t, err)
	defer c.Close()
	require.NoError(t, Verify(seenBy(c, false)))
	_, err = c.Write([]byte{0})
	require.NoError(t, err)
	require.NoError(t, child.Wait())
}

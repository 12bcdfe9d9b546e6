package multinode

import (
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// While a parallel test starts a process, the forked child holds a copy of each socket.
func TestAClosedPortRefusesConnectionsAlthoughItsSocketHasACopy(t *testing.T) {
	a, err := accept(hostPort(loopback, 0), func(c net.Conn) { _ = c.Close() })
	require.NoError(t, err)
	copied, err := a.listener.(*net.TCPListener).File()
	require.NoError(t, err)
	defer copied.Close()

	a.close()
	_, err = net.Dial("tcp4", a.listener.Addr().String())
	require.ErrorIs(t, err, syscall.ECONNREFUSED)
}

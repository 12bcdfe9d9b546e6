package transport

import (
	"io"
	"net"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// lifelineEnds returns whether each end of a connection agrees to be a lifeline. dial receives the
// acceptor's address.
func lifelineEnds(t *testing.T, host string, dial func(addr string, done func(Conn, error))) (dialer, acceptor bool) {
	ends := make(chan Conn, 1)
	l, err := new(TCP).Listen(net.JoinHostPort(host, "0"), func(c Conn) { ends <- c })
	if err != nil && host == "::1" {
		t.Skip("this machine has no IPv6:", err)
	}
	require.NoError(t, err)
	defer l.Close()
	var dialed Conn
	done := make(chan error)
	dial(l.Addr(), func(c Conn, err error) {
		dialed = c
		done <- err
	})
	require.NoError(t, <-done)
	defer dialed.Close()
	accepted := <-ends
	defer accepted.Close()
	agrees := func(c Conn) bool {
		local, remote := c.(LifelineConn).MakeLifeline()
		return local != "" && remote != ""
	}
	return agrees(dialed), agrees(accepted)
}

// relayTo returns the address of a proxy that forwards one connection to target.
func relayTo(t *testing.T, host, target string) string {
	l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	out, err := net.Dial("tcp", target)
	require.NoError(t, err)
	go func() {
		defer func() { _ = out.Close() }()
		if in, err := l.Accept(); err == nil {
			_, _ = io.Copy(out, in)
			_ = in.Close()
		}
	}()
	return l.Addr().String()
}

// embedding is a transport that overrides the Dial method of TCP.
type embedding struct {
	TCP
	dials int
}

func (e *embedding) Dial(addr string, done func(Conn, error)) func() {
	e.dials++
	return e.TCP.Dial(addr, done)
}

func TestOnlyAMarkedConnectionWithoutAProxyIsALifeline(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "::1"} {
		t.Run(host, func(t *testing.T) {
			dialer, acceptor := lifelineEnds(t, host, func(addr string, done func(Conn, error)) { DialLifeline(&TCP{}, addr, done) })
			require.True(t, dialer && acceptor, "a direct connection")

			_, acceptor = lifelineEnds(t, host, func(addr string, done func(Conn, error)) {
				DialLifeline(&TCP{}, relayTo(t, host, addr), done)
			})
			require.False(t, acceptor, "a proxy")

			_, acceptor = lifelineEnds(t, host, func(addr string, done func(Conn, error)) { new(TCP).Dial(addr, done) })
			require.False(t, acceptor, "an ordinary dial")

			_, acceptor = lifelineEnds(t, host, func(addr string, done func(Conn, error)) {
				new(TCP).dial(addr, func(_, _ string, raw syscall.RawConn) error {
					return raw.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, 900) })
				}, done)
			})
			require.False(t, acceptor, "a smaller segment size")

			var wrapper embedding
			dialer, acceptor = lifelineEnds(t, host, func(addr string, done func(Conn, error)) { DialLifeline(&wrapper, addr, done) })
			require.Equal(t, 1, wrapper.dials)
			require.False(t, dialer || acceptor, "a transport that embeds TCP")
		})
	}
}

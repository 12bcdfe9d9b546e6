package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/testca"
)

// idle is a handler that reports why its connection was closed.
type idle chan error

func (idle) Data([]byte)        {}
func (idle) Outgoing() [][]byte { return nil }
func (h idle) Closed(err error) { h <- err }

func TestOnlyABareEndOfALifelineIsEOF(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("this system has no lifelines")
	}
	ca := testca.New("127.0.0.1")
	cert := ca.Issue()
	secure := &TLS{
		Certificate: func() (*tls.Certificate, error) { return cert, nil },
		Authorities: func() (*x509.CertPool, error) { return ca.Pool(), nil },
	}
	closeSocket := func(c *tcpConn) { _ = c.socket.Close() } // as the kernel does for an ended process
	for title, c := range map[string]struct {
		tcp *TCP
		end func(*tcpConn)
		eof bool
	}{
		"the process ends":             {&TCP{}, closeSocket, true},
		"the process ends, with TLS":   {&TCP{TLS: secure}, closeSocket, true},
		"the process ends, in a poll":  {&TCP{Poll: time.Minute}, closeSocket, true},
		"Close":                        {&TCP{}, (*tcpConn).Close, false},
		"Close, with TLS":              {&TCP{TLS: secure}, (*tcpConn).Close, false},
		"Close, which a poll finds":    {&TCP{Poll: time.Minute}, (*tcpConn).Close, false},
		"close_notify, and then a FIN": {&TCP{TLS: secure}, func(c *tcpConn) { _ = c.c.Close() }, false},
	} {
		t.Run(title, func(t *testing.T) {
			dialed, accepted := connectUnstarted(t, c.tcp)
			local, remote := dialed.(LifelineConn).MakeLifeline()
			theirLocal, theirRemote := accepted.MakeLifeline()
			require.Equal(t, []string{local, remote}, []string{theirRemote, theirLocal})
			c.end(accepted)
			ended := make(idle, 1)
			dialed.Start(ended)
			err := <-ended
			require.Error(t, err)
			require.Equal(t, c.eof, errors.Is(err, io.EOF), "%v", err)
		})
	}
}

func TestOnlyLinuxOffersLifelines(t *testing.T) {
	dialed, accepted := connectUnstarted(t, &TCP{})
	defer dialed.Close()
	defer accepted.Close()
	for _, end := range []LifelineConn{dialed.(LifelineConn), accepted} {
		local, remote := end.MakeLifeline()
		require.Equal(t, runtime.GOOS == "linux", local+remote != "")
	}
}

// connectUnstarted returns both ends of a connection, after the handshake of TLS.
func connectUnstarted(t *testing.T, tcp *TCP) (dialed Conn, accepted *tcpConn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = l.Close() }()
	done := make(chan error)
	DialLifeline(tcp, l.Addr().String(), func(c Conn, err error) {
		dialed = c
		done <- err
	})
	socket, err := l.Accept()
	require.NoError(t, err)
	switch c := tcp.accepted(socket).(type) {
	case *tcpConn:
		accepted = c
	case *tlsConn:
		accepted = c.tcpConn
		require.NoError(t, c.handshake())
	}
	require.NoError(t, <-done)
	return dialed, accepted
}

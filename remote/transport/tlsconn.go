package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"time"
)

// ErrTLS is wrapped by the errors of failed TLS handshakes.
var ErrTLS = errors.New("TLS handshake")

// exporterLabel is the TLS exporter label for the channel binding, which ties a proof of the shared
// secret to one connection.
const exporterLabel = "EXPORTER-troupe-handshake"

type tlsConn struct {
	*tcpConn
	tls    *tls.Conn
	policy *TLS
	use    x509.ExtKeyUsage // key usage that the peer's certificate must permit
}

// clientConn wraps the dialed connection plain in TLS, and performs the TLS handshake.
func clientConn(ctx context.Context, plain *tcpConn, policy *TLS, addr string, timeout time.Duration) (Conn, error) {
	cfg, err := policy.client(addr)
	if err != nil {
		return nil, fmt.Errorf("%w with %s: %w", ErrTLS, addr, err)
	}
	socket := plain.socket
	s := newTLSConn(plain, tls.Client, cfg, policy, x509.ExtKeyUsageServerAuth)
	if err := socket.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	if err := s.tls.HandshakeContext(ctx); err != nil {
		return nil, fmt.Errorf("%w with %s: %w", ErrTLS, addr, err)
	}
	return s, socket.SetDeadline(time.Time{})
}

// serverConn wraps a connection that was accepted. The reading goroutine does the
// handshake, so a slow dialer doesn't delay others.
func serverConn(plain *tcpConn, policy *TLS, timeout time.Duration) Conn {
	socket := plain.socket
	s := newTLSConn(plain, tls.Server, policy.server(), policy, x509.ExtKeyUsageClientAuth)
	s.handshake = func() error {
		if err := socket.SetReadDeadline(time.Now().Add(timeout)); err != nil {
			return err
		}
		if err := s.tls.HandshakeContext(context.Background()); err != nil {
			return fmt.Errorf("%w: %w", ErrTLS, err)
		}
		return socket.SetReadDeadline(time.Time{})
	}
	return s
}

func newTLSConn(plain *tcpConn, side func(net.Conn, *tls.Config) *tls.Conn, cfg *tls.Config, policy *TLS, use x509.ExtKeyUsage) *tlsConn {
	plain.beneathTLS = &endWatcher{Conn: plain.socket}
	over := side(plain.beneathTLS, cfg)
	plain.c, plain.nonblocking = over, nil
	return &tlsConn{tcpConn: plain, tls: over, policy: policy, use: use}
}

func (c *tlsConn) ChannelBinding() []byte {
	s := c.tls.ConnectionState()
	b, err := s.ExportKeyingMaterial(exporterLabel, nil, 32)
	if err != nil {
		return nil // the handshake isn't done, so nothing has been read either
	}
	return b
}

func (c *tlsConn) VerifyAddr(addr string) error {
	if cert := c.Certificate(); cert != nil {
		return verifyAddr(cert, addr)
	}
	return errNoCertificate
}

func (c *tlsConn) Certificate() *x509.Certificate {
	if certs := c.tls.ConnectionState().PeerCertificates; len(certs) > 0 {
		return certs[0]
	}
	return nil
}

func (c *tlsConn) Revalidate() error { return c.policy.revalidate(c.tls.ConnectionState(), c.use) }

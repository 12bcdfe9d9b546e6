package cassandra

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

// dialer opens the driver's connections. It rereads the TLS files for each connection, so
// certificates can be replaced without a restart.
type dialer struct {
	tcp        gocql.Dialer
	timeout    time.Duration
	maxSilence time.Duration
	tls        tlsParameters
	base       *tls.Config
	names      []string // the hosts of the URL that aren't IP addresses
	failures   *failures

	open context.Context // context whose cancellation closes all connections
	end  context.CancelFunc
}

func newDialer(at location, cfg Config, cluster *gocql.ClusterConfig, failures *failures) *dialer {
	d := &dialer{tcp: cluster.Dialer, timeout: cluster.ConnectTimeout, tls: at.tls, base: cfg.TLS, failures: failures}
	d.maxSilence = max(cfg.timeout(), minSilence)
	if d.tcp == nil {
		d.tcp = &net.Dialer{KeepAlive: cluster.SocketKeepalive}
	}
	for _, a := range at.hosts {
		if net.ParseIP(a.host) == nil {
			d.names = append(d.names, a.host)
		}
	}
	d.open, d.end = context.WithCancel(context.Background())
	return d
}

// Disconnect closes all connections, and makes further dials fail.
func (d *dialer) Disconnect() { d.end() }

// DialHost implements gocql.HostDialer.
func (d *dialer) DialHost(ctx context.Context, host *gocql.HostInfo) (*gocql.DialedHost, error) {
	address := host.ConnectAddressAndPort()
	if err := d.failures.duringOpen(address); err != nil { // a frozen server delays Open only once
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(d.open, cancel)()
	if d.timeout > 0 {
		ctx, cancel = context.WithTimeout(ctx, d.timeout)
		defer cancel()
	}
	conn, err := d.dial(ctx, address, host.ConnectAddress().String())
	if err != nil {
		return nil, err
	}
	return &gocql.DialedHost{Conn: conn}, nil
}

// dial connects to the server at address. With TLS and no configured server name, it accepts a
// certificate for any host name in the URL or for ip. It can't require the server's own name,
// because the driver discovers servers only by their IP addresses.
func (d *dialer) dial(ctx context.Context, address, ip string) (net.Conn, error) {
	config, err := d.tls.config(d.base)
	switch {
	case err != nil:
		return nil, err
	case config == nil:
		return d.dialTCP(ctx, address)
	case config.ServerName != "":
		return d.dialTLS(ctx, address, config, config.ServerName)
	}
	names := slices.Concat(d.names, []string{ip})
	conn, err := d.dialTLS(ctx, address, config, names[0])
	if mismatch, ok := errors.AsType[x509.HostnameError](err); ok {
		for _, name := range names[1:] {
			if mismatch.Certificate.VerifyHostname(name) == nil {
				return d.dialTLS(ctx, address, config, name)
			}
		}
	}
	return conn, err
}

func (d *dialer) dialTLS(ctx context.Context, address string, config *tls.Config, name string) (net.Conn, error) {
	plain, err := d.dialTCP(ctx, address)
	if err != nil {
		return nil, err
	}
	config = config.Clone()
	config.ServerName = name
	conn := tls.Client(plain, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = plain.Close() // the handshake's error is the one to report
		return nil, err
	}
	return conn, nil
}

func (d *dialer) dialTCP(ctx context.Context, address string) (net.Conn, error) {
	if d.open.Err() != nil {
		return nil, net.ErrClosed
	}
	conn, err := d.tcp.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return watchConn(d.open, conn, d.maxSilence), nil
}

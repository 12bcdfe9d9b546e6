package remote_test

import (
	"crypto/x509"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/remote"
)

func TestFormerSettingsTakeEffect(t *testing.T) {
	net := remote.NewMemNet()
	cfg := memConfig(net, "a:1")
	cfg.OrdinaryLanes, cfg.Patience, cfg.RenewEvery = 3, -1, time.Hour
	got := start(t, cfg).rem.Config()
	require.Equal(t, 3, got.Connections)
	require.Zero(t, got.BackpressureTimeout, "switched off")
	require.Equal(t, time.Hour, got.RotateEvery)

	cfg = memConfig(net, "b:1")
	cfg.OrdinaryLanes, cfg.Connections = 3, 2
	require.Equal(t, 2, start(t, cfg).rem.Config().Connections, "the current name wins")

	require.ErrorContains(t, remote.Config{OrdinaryLanes: 17}.Validate(), "Connections")
	require.ErrorContains(t, remote.Config{OrdinaryLanes: -1}.Validate(), "Connections")
}

func TestRefusedIsPublishedOnlyIfNothingListens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := remote.NewMemNet()
		a, foreign := start(t, memConfig(net, "a:1")), memConfig(net, "b:1")
		foreign.Cluster = "other"
		start(t, foreign)
		refused, failed := subscribe[remote.Refused](a, "refused"), subscribe[remote.NotConnected](a, "failed")
		a.rem.Probe("b:1")
		require.Equal(t, remote.CauseCluster, failed.next().(remote.NotConnected).Cause)
		a.rem.Probe("c:1")
		refused.expect(remote.Refused{Addr: "c:1"})
	})
}

// formerTransport wraps TLS connections, and offers only the deprecated optional interfaces.
type formerTransport struct {
	*remote.TCP
	bindings, entitlements atomic.Int32
	revoked                atomic.Bool
}

func (f *formerTransport) Listen(addr string, accept func(remote.Conn)) (remote.Listener, error) {
	return f.TCP.Listen(addr, func(c remote.Conn) { accept(formerConn{c, f}) })
}

type formerConn struct {
	remote.Conn
	of *formerTransport
}

func (c formerConn) Binding() []byte {
	c.of.bindings.Add(1)
	return c.Conn.(remote.SecureConn).Binding()
}

func (c formerConn) Entitled(addr string) error {
	c.of.entitlements.Add(1)
	return c.Conn.(remote.SecureConn).Entitled(addr)
}

func (c formerConn) Certificate() *x509.Certificate {
	return c.Conn.(remote.CertifiedConn).Certificate()
}

func (c formerConn) Recheck() error {
	if c.of.revoked.Load() {
		return errors.New("revoked")
	}
	return c.Conn.(remote.CertifiedConn).Recheck()
}

func TestConnectionsWithTheFormerMethodsAreChecked(t *testing.T) {
	ca, secrets := newAuthority(), []remote.Secret{sharedSecret(t, "first")}
	former := &formerTransport{TCP: &remote.TCP{TLS: ca.node()}}
	listener := start(t, remote.Config{Transport: former, Secrets: secrets})
	dialer := start(t, remote.Config{Transport: &remote.TCP{TLS: ca.node()}, Secrets: secrets})
	there := listener.inbox("there")
	dialer.sys.RefAt(listener.rem.Addr(), "/user/there").Tell(ping{1})
	there.expect(ping{1})
	require.Positive(t, former.bindings.Load(), "the proof of the secret is bound to the connection")
	require.Positive(t, former.entitlements.Load(), "the address is compared with the certificate")
	require.Zero(t, listener.rem.Recheck())
	former.revoked.Store(true)
	require.Positive(t, listener.rem.Recheck())
}

package remote_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/transport"
)

// authority issues certificates of nodes of the shop.
type authority struct{ *testca.Authority }

func newAuthority() authority {
	return authority{testca.New("127.0.0.1", "n1.shop.internal", "spiffe://shop/node/1")}
}

// with returns the TLS settings of a node that presents cert and trusts the authority.
func (a authority) with(cert *tls.Certificate) *transport.TLS {
	return &transport.TLS{
		Certificate: func() (*tls.Certificate, error) { return cert, nil },
		Authorities: func() (*x509.CertPool, error) { return a.Pool(), nil },
	}
}

func (a authority) node() *transport.TLS { return a.with(a.Issue()) }

func sharedSecret(t testing.TB, which string) remote.Secret {
	s, err := remote.NewSecret([]byte("a secret for tests only, " + which))
	require.NoError(t, err)
	return s
}

func withTLS(cfg *transport.TLS) remote.Config {
	return remote.Config{Transport: &transport.TCP{TLS: cfg}, DeliverBy: wait}
}

// rejectedTLS is like withTLS, for a node whose messages are expected to expire. They expire so quickly
// that, on a busy machine, even a successful handshake might be too late for them.
func rejectedTLS(cfg *transport.TLS) remote.Config {
	c := withTLS(cfg)
	c.DeliverBy = 200 * time.Millisecond
	return c
}

// guardedBy returns the TLS settings of a node that accepts nodes of the shop whose certificates aren't
// revoked.
func guardedBy(ca authority) *transport.TLS {
	cfg := ca.node()
	cfg.Allow = []string{"*.shop.internal"}
	cfg.Revoked = func(c *x509.Certificate) bool { return c.Subject.CommonName == revokedName }
	return cfg
}

// revokedName is the name in revoked certificates.
const revokedName = "node that was"

// shows returns the TLS settings of a peer that presents cert to everybody and verifies nothing.
func shows(cert *tls.Certificate) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{"troupe/1"}, InsecureSkipVerify: true, //nolint:gosec // the attacker's choice
		Certificates:         []tls.Certificate{*cert},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return cert, nil },
	}
}

// strangers returns the TLS settings of peers that a correct node must refuse. These peers accept any
// certificate themselves. A nil value stands for a peer without TLS.
func strangers(ca authority) map[string]*tls.Config {
	good := ca.Issue()
	none := shows(good)
	none.Certificates, none.GetClientCertificate = nil, nil
	old, otherALPN, noALPN := shows(good), shows(good), shows(good)
	old.MinVersion, old.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
	otherALPN.NextProtos, noALPN.NextProtos = []string{"http/1.1"}, nil
	changed := func(change testca.Option) *tls.Config { return shows(ca.Issue(change)) }
	return map[string]*tls.Config{
		"no certificate":                 none,
		"a self-signed certificate":      shows(ca.SelfSigned()),
		"a certificate of others":        shows(newAuthority().Issue()),
		"an expired certificate":         changed(testca.Until(time.Now().Add(-time.Minute))),
		"a certificate of tomorrow":      changed(testca.From(time.Now().Add(time.Hour))),
		"a certificate to sign mail":     changed(testca.Uses(x509.ExtKeyUsageEmailProtection)),
		"a name that is not allowed":     changed(testca.For("127.0.0.1", "n1.bank.internal")),
		"TLS 1.2":                        old,
		"another protocol":               otherALPN,
		"no protocol":                    noALPN,
		"a certificate without any name": changed(testca.For()),
		"a revoked certificate":          changed(testca.CommonName(revokedName)),
		"plain text":                     nil,
	}
}

// elsewhere makes a certificate for another host than the node's.
var elsewhere = testca.For("127.0.0.2", "n1.shop.internal", "spiffe://shop/node/1")

// securely puts an unauthenticated peer's TLS on a connection.
func securely(c net.Conn, stranger *tls.Config, side func(net.Conn, *tls.Config) *tls.Conn) net.Conn {
	if stranger == nil {
		return c
	}
	return side(c, stranger)
}

func TestTLSRefusesStrangersThatDial(t *testing.T) {
	ca := newAuthority()
	n := start(t, withTLS(guardedBy(ca)))
	all := strangers(ca)
	all["a certificate for servers"] = shows(ca.Issue(testca.Uses(x509.ExtKeyUsageServerAuth)))
	require.GreaterOrEqual(t, len(all), 12, "the dialing half of the matrix")
	for title, stranger := range all {
		t.Run(title+" => refused", func(t *testing.T) {
			raw, err := net.DialTimeout("tcp", n.rem.Addr(), wait)
			require.NoError(t, err)
			defer func() { _ = raw.Close() }()
			require.NoError(t, raw.SetDeadline(time.Now().Add(wait)))
			c := securely(raw, stranger, tls.Client)
			if _, err = c.Write([]byte("TRP1 and whatever else")); err == nil { // the handshake may succeed at this end before the other end refuses it
				_, err = io.ReadAll(c)
			}
			if stranger != nil {
				require.Error(t, err)
			}
			require.NotErrorIs(t, err, os.ErrDeadlineExceeded, "the other end closes it")
		})
	}
	require.Zero(t, n.rem.Stats().Peers, "nobody was let in")
	good := start(t, withTLS(ca.node()))
	there := n.inbox("there")
	good.sys.RefAt(n.rem.Addr(), "/user/there").Tell(ping{1})
	there.expect(ping{1})
}

func TestTLSRefusesStrangersThatAreDialed(t *testing.T) {
	ca := newAuthority()
	all := strangers(ca)
	all["a certificate for clients"] = shows(ca.Issue(testca.Uses(x509.ExtKeyUsageClientAuth)))
	all["a certificate for another host"] = shows(ca.Issue(elsewhere))
	require.GreaterOrEqual(t, len(all), 12, "the accepting half of the matrix")
	for title, stranger := range all {
		t.Run(title+" => the node sends it nothing", func(t *testing.T) {
			requireSilent(t, guardedBy(ca), stranger)
		})
	}
}

// requireSilent lets a node dial an unauthenticated peer, and requires that the stranger gets no message.
func requireSilent(t *testing.T, cfg *transport.TLS, stranger *tls.Config) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = l.Close() }()
	heard := make(chan string, 1)
	go func() {
		c, err := l.Accept()
		if err != nil {
			heard <- ""
			return
		}
		defer func() { _ = c.Close() }()
		_ = c.SetDeadline(time.Now().Add(wait))
		b := make([]byte, 100)
		if stranger == nil {
			_, _ = c.Write([]byte("TRP1 and whatever else"))
			b, _ = io.ReadAll(c)
			if !bytes.Contains(b, []byte("TRP1")) {
				b = nil // the peer received only the start of a TLS handshake
			}
			heard <- string(b)
			return
		}
		k, _ := tls.Server(c, stranger).Read(b)
		heard <- string(b[:k])
	}()
	n := start(t, rejectedTLS(cfg))
	n.sys.RefAt(l.Addr().String(), "/user/there").Tell(ping{1})
	require.Empty(t, <-heard)
}

func TestTLSNameIsBoundToTheAddress(t *testing.T) {
	ca := newAuthority()
	n := start(t, withTLS(ca.node()))
	impostor := rejectedTLS(ca.with(ca.Issue(elsewhere)))
	a := start(t, impostor) // advertises 127.0.0.1 with a certificate for 127.0.0.2
	there := n.inbox("there")
	letters := subscribe[actor.DeadLetter](a, "letters")
	for began := time.Now(); n.rem.Stats().Refused == 0; { // a message may expire before the handshake
		require.Less(t, time.Since(began), wait, "the impostor isn't refused")
		a.sys.RefAt(n.rem.Addr(), "/user/there").Tell(ping{1})
		require.Equal(t, ping{1}, letters.next().(actor.DeadLetter).Message)
	}
	there.none()
	require.Zero(t, n.rem.PeerUID(a.rem.Addr()))
}

func TestTLSAndPlainDontMix(t *testing.T) {
	ca := newAuthority()
	secure := start(t, rejectedTLS(ca.node()))
	plain := start(t, remote.Config{DeliverBy: 200 * time.Millisecond})
	for title, c := range map[string]struct{ from, to *node }{
		"plain to TLS": {plain, secure},
		"TLS to plain": {secure, plain},
	} {
		t.Run(title+" => unreachable", func(t *testing.T) {
			letters := subscribe[actor.DeadLetter](c.from, "letters")
			c.from.sys.RefAt(c.to.rem.Addr(), "/user/there").Tell(ping{1})
			require.Equal(t, ping{1}, letters.next().(actor.DeadLetter).Message)
		})
	}
}

func TestTLSSaysWhatIsWrong(t *testing.T) {
	ca := newAuthority()
	n := start(t, remote.Config{})
	one := ca.Issue(testca.Uses(x509.ExtKeyUsageServerAuth))
	everybody := ca.node()
	everybody.Allow = []string{"*"}
	for title, c := range map[string]struct {
		cfg  *transport.TLS
		want string
	}{
		"nothing":                       {&transport.TLS{}, "needs Certificate and Authorities"},
		"a certificate for servers":     {ca.with(one), "both serverAuth and clientAuth"},
		"a pattern for the whole world": {everybody, "allows everybody"},
		"no certificate":                {ca.with(nil), "there is none"},
	} {
		t.Run(title, func(t *testing.T) {
			_, err := remote.Start(n.sys, withTLS(c.cfg))
			require.ErrorContains(t, err, c.want)
		})
	}
}

// write puts a certificate, its key and the authority into files.
func (a authority) write(t *testing.T, dir testca.Dir, cert *tls.Certificate) (certFile, keyFile, authorities string) {
	require.NoError(t, dir.Trust(a.Authority))
	require.NoError(t, dir.Show(cert))
	return dir.Files()
}

func TestReloadAcceptsNewKeysAndRejectsAnExpiredCertificate(t *testing.T) {
	ca, dir := newAuthority(), testca.Dir(t.TempDir())
	keys, err := transport.LoadKeys(ca.write(t, dir, ca.Issue()))
	require.NoError(t, err)
	cfg := withTLS(keys.TLS("*.shop.internal"))
	a, b := start(t, cfg), start(t, cfg)
	there := b.inbox("there")
	ref := a.sys.RefAt(b.rem.Addr(), "/user/there")
	ref.Tell(ping{1})
	there.expect(ping{1})

	ends := keys.Expires()
	_, _, _ = ca.write(t, dir, ca.Issue(testca.Until(time.Now().Add(-time.Minute))))
	require.ErrorContains(t, keys.Reload(), "can't be verified against")
	require.Equal(t, ends, keys.Expires(), "the previous certificate stays in use")

	ca2 := newAuthority()
	_, _, _ = ca2.write(t, dir, ca2.Issue(testca.Until(ends.Add(-time.Minute))))
	require.NoError(t, keys.Reload())
	require.Equal(t, ends.Add(-time.Minute), keys.Expires())
	ref.Tell(ping{2}) // on the old connection
	there.expect(ping{2})
	c := start(t, cfg)
	c.sys.RefAt(b.rem.Addr(), "/user/there").Tell(ping{3}) // on a connection with the new authority
	there.expect(ping{3})
	_, err = transport.LoadKeys(filepath.Join(t.TempDir(), "none"), "x", "y")
	require.ErrorContains(t, err, "load certificate")
}

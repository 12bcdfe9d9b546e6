package remote_test

import (
	"crypto/x509"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/testkit"
)

// wrappingTransport wraps each connection of a TLS transport, as a user's transport might. It isn't
// a transport.SecureTransport.
type wrappingTransport struct {
	transport.Transport
	wrap func(transport.Conn) transport.Conn
}

func (w wrappingTransport) Listen(addr string, accept func(transport.Conn)) (transport.Listener, error) {
	return w.Transport.Listen(addr, func(c transport.Conn) { accept(w.wrap(c)) })
}

func (w wrappingTransport) Dial(addr string, done func(transport.Conn, error)) func() {
	return w.Transport.Dial(addr, func(c transport.Conn, err error) {
		if err == nil {
			c = w.wrap(c)
		}
		done(c, err)
	})
}

// claimingTransport reports that its connections are secure.
type claimingTransport struct{ wrappingTransport }

func (claimingTransport) Secure() bool { return true }

type (
	// plainConn hides all optional methods.
	plainConn struct{ transport.Conn }
	// securedConn passes on the methods of transport.SecureConn.
	securedConn struct {
		transport.Conn
		transport.SecureConn
	}
	// formerlySecuredConn has those methods under their former names.
	formerlySecuredConn struct{ transport.Conn }
	// formerlyCertifiedConn has the former name only for Revalidate.
	formerlyCertifiedConn struct{ securedConn }
	// bothNamesConn has the former names beside the current ones.
	bothNamesConn struct {
		formerlySecuredConn
		transport.SecureConn
	}
)

func (formerlySecuredConn) Binding() []byte                  { return nil }
func (formerlySecuredConn) Entitled(string) error            { return nil }
func (formerlyCertifiedConn) Certificate() *x509.Certificate { return nil }
func (formerlyCertifiedConn) Recheck() error                 { return nil }

func TestATransportWhoseCertificatesCannotBeCheckedIsRefused(t *testing.T) {
	for title, c := range map[string]struct {
		wrap   func(transport.Conn) transport.Conn
		claims bool
		advice string
	}{
		"it has Binding and Entitled": {
			wrap: func(c transport.Conn) transport.Conn { return formerlySecuredConn{c} }, advice: "Entitled to VerifyAddr",
		},
		"it has Recheck": {
			wrap: func(c transport.Conn) transport.Conn {
				return formerlyCertifiedConn{securedConn{c, c.(transport.SecureConn)}}
			},
			advice: "Recheck to Revalidate",
		},
		"it only claims to be secure": {
			wrap: func(c transport.Conn) transport.Conn { return plainConn{c} }, claims: true, advice: "must implement transport.SecureConn",
		},
	} {
		t.Run(title, func(t *testing.T) {
			ca := newAuthority()
			wrapping := wrappingTransport{&transport.TCP{TLS: ca.node()}, c.wrap}
			cfg := remote.Config{Transport: wrapping}
			if c.claims {
				cfg.Transport = claimingTransport{wrapping}
			}
			logs := testkit.NewLogs(t)
			faulty, sound := startOn(t, actor.Config{Logger: logs.Logger()}, cfg), start(t, withTLS(ca.node()))

			failures := subscribe[remote.NotConnected](sound, "failures")
			sound.rem.Probe(faulty.rem.Addr())
			require.Equal(t, faulty.rem.Addr(), failures.next().(remote.NotConnected).Addr, "the faulty node accepts no connection")

			failures = subscribe[remote.NotConnected](faulty, "failures")
			faulty.rem.Probe(sound.rem.Addr())
			failure := failures.next().(remote.NotConnected)
			require.Equal(t, remote.CauseTLS, failure.Cause, "the faulty node uses no connection that it has dialed")
			require.Contains(t, failure.Text, c.advice)

			require.Zero(t, sound.rem.PeerUID(faulty.rem.Addr()))
			require.Zero(t, faulty.rem.PeerUID(sound.rem.Addr()))
			require.Equal(t, 1, logs.Count(testkit.LogPattern{Level: zerolog.ErrorLevel, Message: "this node refuses all connections"}))
		})
	}
}

func TestATransportMayKeepTheFormerMethodsBesideTheCurrentOnes(t *testing.T) {
	ca := newAuthority()
	wrap := func(c transport.Conn) transport.Conn {
		return bothNamesConn{formerlySecuredConn{c}, c.(transport.SecureConn)}
	}
	cfg := func() remote.Config {
		return remote.Config{Transport: claimingTransport{wrappingTransport{&transport.TCP{TLS: ca.node()}, wrap}}, DeliverBy: wait}
	}
	listener, dialer := start(t, cfg()), start(t, cfg())
	there := listener.inbox("there")
	dialer.sys.RefAt(listener.rem.Addr(), "/user/there").Tell(ping{1})
	there.expect(ping{1})
}

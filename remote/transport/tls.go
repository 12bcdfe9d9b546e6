package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/troupe-go/troupe/internal/failure/callback"
	"github.com/troupe-go/troupe/internal/ops/certname"
	"github.com/troupe-go/troupe/internal/wire"
)

// alpn is the protocol's name in TLS. It keeps another kind of server with the same
// certificate from being mistaken for a node.
const alpn = "troupe/1"

var errNoCertificate = errors.New("no certificate")

// TLS holds the settings that make [TCP] encrypt every connection and authenticate both ends.
// Connections always use TLS 1.3 with certificates on both sides, trust only the given authorities,
// and never resume sessions. A node's certificate must be valid for the host that the node
// advertises, and for both server and client authentication.
//
// The function fields are called for every handshake, possibly concurrently. Their results may
// change at any time, and changes apply to new connections. If a function panics, only that
// handshake fails. [Keys.TLS] provides functions that are backed by files.
type TLS struct {
	// Certificate returns this node's certificate with its key. Required.
	Certificate func() (*tls.Certificate, error)
	// Authorities returns the trusted certificate authorities. Required; the operating system's
	// list is never used.
	Authorities func() (*x509.CertPool, error)
	// Revoked reports whether a certificate has been revoked. It is called for every certificate in
	// the peer's chain, up to the authority. Default nil: no certificate is revoked.
	Revoked func(*x509.Certificate) bool
	// Allow lists patterns, one of which must match a name in the peer's certificate. A pattern is
	// a DNS name, a wildcard for one label such as "*.shop.internal", an IP address, a network such
	// as "10.1.0.0/16", or a URI, which may end in "/*" after its host, as in
	// "spiffe://shop/nodes/*". Default empty: every certificate from a trusted authority is
	// allowed.
	Allow []string
}

// validate returns an error if the settings are wrong, or the keys can't be used.
func (t *TLS) validate() error {
	if t.Certificate == nil || t.Authorities == nil {
		return errors.New("TLS needs Certificate and Authorities; see LoadKeys")
	}
	for _, p := range t.Allow {
		if err := certname.ValidatePattern(p); err != nil {
			return fmt.Errorf("TLS.Allow: %w", err)
		}
	}
	cert, err := callIsolated(t.Certificate)
	if err != nil {
		return fmt.Errorf("TLS certificate: %w", err)
	}
	if _, err := callIsolated(t.Authorities); err != nil {
		return fmt.Errorf("TLS authorities: %w", err)
	}
	return validateUses(cert)
}

// validateUses returns an error unless cert is valid for both server and client authentication.
func validateUses(cert *tls.Certificate) error {
	if cert == nil || len(cert.Certificate) == 0 {
		return errors.New("TLS certificate: there is none")
	}
	leaf, err := x509.ParseCertificate(cert.Certificate[0])
	if err != nil {
		return fmt.Errorf("TLS certificate: %w", err)
	}
	for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		if !slices.Contains(leaf.ExtKeyUsage, use) && !slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageAny) {
			return fmt.Errorf("TLS certificate %q: nodes dial and are dialed; issue it for both serverAuth and clientAuth", leaf.Subject)
		}
	}
	return nil
}

// callIsolated calls the user-supplied function f on another goroutine. It converts a panic or
// runtime.Goexit into an error, so that only one handshake fails.
func callIsolated[R any](f func() (R, error)) (r R, err error) {
	switch v, returned := callback.Isolate(func() { r, err = f() }); {
	case v != nil:
		err = fmt.Errorf("the function panicked: %v", v)
	case !returned:
		err = errors.New("the function called runtime.Goexit")
	}
	return r, err
}

// certificate returns this node's certificate from t.Certificate, and treats a nil result as an
// error.
func (t *TLS) certificate() (*tls.Certificate, error) {
	cert, err := callIsolated(t.Certificate)
	if err == nil && cert == nil {
		err = errors.New("there is none")
	}
	return cert, err
}

func (t *TLS) base() *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		NextProtos:             []string{alpn},
		SessionTicketsDisabled: true,
		VerifyConnection:       t.verify,
	}
}

// server returns the TLS configuration for accepted connections. It fetches the certificate and the
// authorities for each handshake, so that changes take effect immediately.
func (t *TLS) server() *tls.Config {
	outer := t.base()
	outer.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		cert, err := t.certificate()
		if err != nil {
			return nil, err
		}
		c := t.base()
		c.ClientAuth = tls.RequireAndVerifyClientCert
		c.Certificates = []tls.Certificate{*cert}
		if c.ClientCAs, err = t.pool(); err != nil {
			return nil, err
		}
		return c, nil
	}
	return outer
}

// client returns the TLS configuration for dialing addr.
func (t *TLS) client(addr string) (*tls.Config, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	cert, err := t.certificate()
	if err != nil {
		return nil, fmt.Errorf("TLS certificate: %w", err)
	}
	c := t.base()
	c.ServerName = host
	c.Certificates = []tls.Certificate{*cert}
	// Send the certificate even if the other end doesn't list its authority: a refusal is
	// more informative than silence.
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return cert, nil }
	if c.RootCAs, err = t.pool(); err != nil {
		return nil, fmt.Errorf("TLS authorities: %w", err)
	}
	return c, nil
}

// pool returns the trusted authorities. It treats a nil pool as an error, because package tls would
// then trust the operating system's authorities.
func (t *TLS) pool() (*x509.CertPool, error) {
	p, err := callIsolated(t.Authorities)
	if err == nil && p == nil {
		err = errors.New("no authorities")
	}
	return p, err
}

// verify checks the TLS version, the application protocol, revocations and TLS.Allow. It runs at
// the end of every handshake, after the peer's certificate chain has been verified.
func (t *TLS) verify(s tls.ConnectionState) error {
	switch {
	case s.Version < tls.VersionTLS13:
		return errors.New("the other end speaks a TLS older than 1.3")
	case s.NegotiatedProtocol != alpn:
		return fmt.Errorf("the other end does not ask for the protocol %q", alpn)
	case len(s.PeerCertificates) == 0 || len(s.VerifiedChains) == 0:
		return errors.New("the other end shows no certificate of our authorities")
	}
	leaf := s.PeerCertificates[0]
	if t.Revoked != nil { // a chain may have an intermediate that only this node knows
		if _, err := callIsolated(func() (bool, error) { return false, checkRevoked(t.Revoked, s.VerifiedChains...) }); err != nil {
			return err
		}
	}
	if len(t.Allow) == 0 || matchesAny(t.Allow, leaf) {
		return nil
	}
	return fmt.Errorf("no name in the certificate %q is in TLS.Allow", wire.Printable(leaf.Subject.String()))
}

// revalidate checks the peer's certificate on an open connection against the current time,
// authorities, revocations and allowed names.
func (t *TLS) revalidate(s tls.ConnectionState, use x509.ExtKeyUsage) error {
	if len(s.PeerCertificates) == 0 {
		return errNoCertificate
	}
	pool, err := t.pool()
	if err != nil {
		return fmt.Errorf("TLS authorities: %w", err)
	}
	intermediates := x509.NewCertPool()
	for _, c := range s.PeerCertificates[1:] {
		intermediates.AddCert(c)
	}
	chains, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: pool, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{use}})
	if err != nil {
		return err
	}
	s.VerifiedChains = chains
	return t.verify(s)
}

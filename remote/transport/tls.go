package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/troupe-go/troupe/internal/base/callback"
	"github.com/troupe-go/troupe/internal/wire"
)

// alpn is the protocol's name in TLS. It keeps another kind of server with the same
// certificate from being mistaken for a node.
const alpn = "troupe/1"

var errNoCertificate = errors.New("no certificate")

// TLS encrypts [TCP] and makes both ends of every connection prove who they are, with TLS
// 1.3, certificates on both sides, no authorities but the given ones, and no resumption.
// None of that can be switched off. The certificate of a node must be valid for the host
// of the address that it advertises, and for use as server and as client.
//
// The functions are called for every handshake, from several goroutines at once. Their
// results may change at any time; changes apply to new connections. [Keys] implements
// them with files. If one panics, that handshake fails.
type TLS struct {
	// Certificate returns this node's certificate with its key. Required.
	Certificate func() (*tls.Certificate, error)
	// Authorities returns the authorities whose certificates are trusted. Required; the
	// system's own list is never used.
	Authorities func() (*x509.CertPool, error)
	// Revoked reports whether a certificate that an authority issued has been revoked. It is asked
	// about every certificate in the other end's chain, up to the authority. Default nil: none is.
	Revoked func(*x509.Certificate) bool
	// Allow are patterns, one of which must match a name in the other end's certificate:
	// a DNS name, "*.shop.internal" for any single label before it, an IP address, a
	// network such as "10.1.0.0/16", or a URI, which may end in "/*" after its host, as
	// in "spiffe://shop/nodes/*". Default empty: every certificate that an authority has
	// issued.
	Allow []string
}

// validate returns an error if the settings are wrong, or the keys can't be used.
func (t *TLS) validate() error {
	if t.Certificate == nil || t.Authorities == nil {
		return errors.New("TLS needs Certificate and Authorities; see LoadKeys")
	}
	for _, p := range t.Allow {
		if err := ValidatePattern(p); err != nil {
			return fmt.Errorf("TLS.Allow: %w", err)
		}
	}
	cert, err := called(t.Certificate)
	if err != nil {
		return fmt.Errorf("TLS certificate: %w", err)
	}
	if _, err := called(t.Authorities); err != nil {
		return fmt.Errorf("TLS authorities: %w", err)
	}
	return validateUses(cert)
}

// validateUses returns an error unless a certificate may be used at both ends.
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

// called calls a function of the settings. It runs on another goroutine, so that neither a panic nor
// runtime.Goexit harms more than one handshake.
func called[R any](f func() (R, error)) (r R, err error) {
	switch v, returned := callback.Isolate(func() { r, err = f() }); {
	case v != nil:
		err = fmt.Errorf("the function panicked: %v", v)
	case !returned:
		err = errors.New("the function called runtime.Goexit")
	}
	return r, err
}

// certificate never returns nil without an error.
func (t *TLS) certificate() (*tls.Certificate, error) {
	cert, err := called(t.Certificate)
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

// server is the configuration for accepted connections. It is made for each handshake, so
// changes take effect at once.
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

// client is the configuration for dialing addr.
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

// pool never returns nil, which would mean the system's own authorities.
func (t *TLS) pool() (*x509.CertPool, error) {
	p, err := called(t.Authorities)
	if err == nil && p == nil {
		err = errors.New("no authorities")
	}
	return p, err
}

// verify runs at the end of every handshake, once the chain has been verified.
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
		if _, err := called(func() (bool, error) { return false, checkRevoked(t.Revoked, s.VerifiedChains...) }); err != nil {
			return err
		}
	}
	if len(t.Allow) == 0 || matchesAny(t.Allow, leaf) {
		return nil
	}
	return fmt.Errorf("no name in the certificate %q is in TLS.Allow", wire.Printable(leaf.Subject.String()))
}

// revalidate returns an error if an open connection would be refused now.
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

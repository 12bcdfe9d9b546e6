package config

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"net/http"
	"slices"

	"github.com/troupe-go/troupe/internal/ops/pemfile"
)

// tlsFiles configures TLS for connections other than those between nodes, such as HTTP. The files
// are in PEM format.
type tlsFiles struct {
	// Certificate and Key name the files with the certificate to present and its private key. Both
	// are read for each connection, so they can be replaced at any time.
	Certificate, Key string
	// Authorities is the file with the certificates of the authorities to trust. A server reads it
	// for each connection, and a client only at startup. Default: those that the system trusts.
	Authorities string
	// ServerName is the name that the server's certificate must have. Default: the host that is
	// called.
	ServerName string
	// ClientCertificates makes this server refuse clients that have no certificate issued by one of
	// the Authorities.
	ClientCertificates bool
}

func (f tlsFiles) config() (*tls.Config, error) {
	if err := checkSizes(f.Certificate, f.Key, f.Authorities); err != nil {
		return nil, err
	}
	c := &tls.Config{ServerName: f.ServerName}
	var authorities *pemfile.Reloader[*x509.CertPool]
	if f.Authorities != "" {
		var err error
		if authorities, err = pemfile.Load(f.parseAuthorities, f.Authorities); err != nil {
			return nil, err
		}
		c.RootCAs = authorities.Current(nil)
	}
	if f.ClientCertificates {
		if c.RootCAs == nil {
			return nil, errors.New("clientCertificates needs authorities")
		}
		c.ClientCAs, c.ClientAuth = c.RootCAs, tls.RequireAndVerifyClientCert
	}
	if f.Certificate == "" && f.Key == "" {
		return c, nil
	}
	own, err := pemfile.Load(parseKeyPair, f.Certificate, f.Key)
	if err != nil {
		return nil, f.keyPairError(err)
	}
	current := func(handshake context.Context) (*tls.Certificate, error) {
		return own.Current(logUnusable(handshake, f.keyPairError)), nil
	}
	c.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) { return current(contextOf(hello)) }
	c.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return current(contextOf(request))
	}
	if authorities != nil {
		followAuthorities(c, authorities)
	}
	return c, nil
}

func parseKeyPair(contents [][]byte) (*tls.Certificate, error) {
	pair, err := tls.X509KeyPair(contents[0], contents[1])
	return &pair, err
}

func (f tlsFiles) keyPairError(err error) error {
	return fmt.Errorf("load certificate %q and key %q: %w", f.Certificate, f.Key, err)
}

func (f tlsFiles) parseAuthorities(contents [][]byte) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(contents[0]) {
		return nil, fmt.Errorf("%s has no certificate; it must be PEM", f.Authorities)
	}
	return pool, nil
}

// followAuthorities makes a server that uses c verify each client against the current content of
// the file of authorities. Package tls checks a resumed session against the same authorities, so a
// session ticket doesn't outlast the removal of its authority.
func followAuthorities(c *tls.Config, authorities *pemfile.Reloader[*x509.CertPool]) {
	first, unchanged := c.RootCAs, c.RootCAs.Clone()
	c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		// The result replaces all settings of the server. An HTTP server has its own copy of c, which the
		// program may have changed.
		base, handshake := c, contextOf(hello)
		s := serverOf(handshake)
		if s != nil && s.TLSConfig != nil && (s.TLSConfig.RootCAs == first || s.TLSConfig.ClientCAs == first) {
			base = s.TLSConfig
		}
		if base.ClientCAs != first || !first.Equal(unchanged) { // the program has chosen the authorities itself
			return nil, nil
		}
		now := authorities.Current(logUnusable(handshake, func(err error) error { return fmt.Errorf("load authorities: %w", err) }))
		if now == first {
			return nil, nil
		}
		next := base.Clone()
		next.ClientCAs = now
		if s != nil {
			next.NextProtos = protocolsOf(s, next.NextProtos)
		}
		return next, nil
	}
}

// protocolsOf adds the versions of HTTP that s serves to the configured protocols. Package http adds
// them only to a private copy of the server's TLS settings.
func protocolsOf(s *http.Server, configured []string) []string {
	all := slices.Clip(configured)
	if s.TLSNextProto["h2"] != nil && !slices.Contains(all, "h2") {
		all = append(all, "h2")
	}
	if (s.Protocols == nil || s.Protocols.HTTP1()) && !slices.Contains(all, "http/1.1") {
		all = append(all, "http/1.1")
	}
	return all
}

// contextOf returns the context of a handshake. It returns nil if a callback of a tls.Config was
// called outside a handshake, as the doctor does to find out when a certificate expires.
func contextOf[T any, P interface {
	*T
	Context() context.Context
}](info P) context.Context {
	if info == nil {
		return nil
	}
	return info.Context()
}

// serverOf returns the HTTP server that performs a handshake, or nil.
func serverOf(handshake context.Context) *http.Server {
	if handshake == nil {
		return nil
	}
	s, _ := handshake.Value(http.ServerContextKey).(*http.Server)
	return s
}

// logUnusable returns a function that logs why a replaced file can't be used; describe adds the
// file's purpose to the error. The settings are loaded before the node has a log, so the function
// writes to the error log of the handshake's HTTP server, or else to Go's standard logger. Outside
// a handshake, logUnusable returns nil, which leaves the report to the next handshake.
func logUnusable(handshake context.Context, describe func(error) error) func(error) {
	if handshake == nil {
		return nil
	}
	return func(err error) {
		logger := log.Default()
		if s := serverOf(handshake); s != nil {
			logger = cmp.Or(s.ErrorLog, logger)
		}
		logger.Printf("a TLS file is unusable, so its previous content stays in use: %v", describe(err))
	}
}

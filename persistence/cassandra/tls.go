package cassandra

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
)

// tlsParameters holds the TLS parameters of the store's URL.
type tlsParameters struct {
	on, off                       bool   // set by tls=true and tls=false in the URL, respectively
	authorities, certificate, key string // file paths from tls_ca, tls_cert and tls_key
	serverName                    string
}

func (p tlsParameters) enabled() bool {
	return p.on || cmp.Or(p.authorities, p.certificate, p.key, p.serverName) != ""
}

func (p tlsParameters) check() error {
	switch {
	case p.off && p.enabled():
		return errors.New("the URL has tls=false and other parameters for TLS; remove one or the others")
	case p.key != "" && p.certificate == "":
		return errors.New("the URL has tls_key without tls_cert; name the file of the certificate too")
	}
	return nil
}

// config returns a copy of base, which may be nil, with the URL's TLS parameters applied. It
// rereads the tls_ca file on each call. The result is nil if TLS isn't enabled.
func (p tlsParameters) config(base *tls.Config) (*tls.Config, error) {
	config := p.withoutAuthorities(base)
	if p.authorities == "" {
		return config, nil
	}
	content, err := readParameterFile("tls_ca", p.authorities)
	if err != nil {
		return nil, err
	}
	config.RootCAs = x509.NewCertPool()
	if !config.RootCAs.AppendCertsFromPEM(content) {
		return nil, fileError{errors.New("the file of the parameter tls_ca has no certificate in PEM format")}
	}
	return config, nil
}

func (p tlsParameters) withoutAuthorities(base *tls.Config) *tls.Config {
	if base == nil && !p.enabled() {
		return nil
	}
	config := cmp.Or(base.Clone(), new(tls.Config))
	config.ServerName = cmp.Or(p.serverName, config.ServerName)
	if p.certificate != "" {
		config.Certificates, config.GetClientCertificate = nil, p.clientCertificate
	}
	return config
}

// clientCertificate loads the client certificate and its key from their files. If the URL has no
// tls_key, the key must be in the certificate's file.
func (p tlsParameters) clientCertificate(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	chain, err := readParameterFile("tls_cert", p.certificate)
	key := chain
	if err == nil && p.key != "" {
		key, err = readParameterFile("tls_key", p.key)
	}
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return nil, fileError{fmt.Errorf("the parameters tls_cert and tls_key must name a certificate and its key in PEM format: %w", err)}
	}
	return &pair, nil
}

// checkFiles returns an error if any of the configured TLS files can't be read or parsed.
func (p tlsParameters) checkFiles() error {
	_, err := p.config(nil)
	if err == nil && p.certificate != "" {
		_, err = p.clientCertificate(nil)
	}
	return err
}

// ClientTLS returns a TLS config with the client certificate from the URL or [Config].TLS, or nil
// if TLS isn't enabled. The doctor uses it to warn about an expiring certificate.
func (s *Store) ClientTLS() *tls.Config { return s.tls.withoutAuthorities(s.cfg.TLS) }

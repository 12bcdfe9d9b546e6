package cassandra

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
)

// tlsParameters has the parameters of a URL that concern TLS.
type tlsParameters struct {
	on, off                       bool   // the parameter tls says so
	authorities, certificate, key string // files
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

// config adds the parameters to base, with the authorities that their file has now. base may be nil. The result is nil without TLS.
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

// clientCertificate reads the files. Without tls_key, the key is in the file of the certificate.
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

// checkFiles returns an error if a file can't be used now.
func (p tlsParameters) checkFiles() error {
	_, err := p.config(nil)
	if err == nil && p.certificate != "" {
		_, err = p.clientCertificate(nil)
	}
	return err
}

// ClientTLS returns a config with the client certificate of the URL or of [Config].TLS, or nil without TLS. With it, the doctor
// reports a client certificate that expires.
func (s *Store) ClientTLS() *tls.Config { return s.tls.withoutAuthorities(s.cfg.TLS) }

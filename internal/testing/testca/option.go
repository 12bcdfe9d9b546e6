package testca

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"net/url"
	"strings"
	"time"
)

// Option changes a certificate before it is signed. A test can write its own.
type Option func(*x509.Certificate)

// For replaces the names of a certificate: IP addresses, URIs (recognised by "://") and
// DNS names. Without names, the certificate is valid for none.
func For(names ...string) Option {
	return func(c *x509.Certificate) {
		c.IPAddresses, c.URIs, c.DNSNames = nil, nil, nil
		for _, name := range names {
			if ip := net.ParseIP(name); ip != nil {
				c.IPAddresses = append(c.IPAddresses, ip)
			} else if strings.Contains(name, "://") {
				c.URIs = append(c.URIs, must(url.Parse(name)))
			} else {
				c.DNSNames = append(c.DNSNames, name)
			}
		}
	}
}

// CommonName sets the name of the subject, which TLS doesn't use to identify a node.
func CommonName(name string) Option {
	return func(c *x509.Certificate) { c.Subject = pkix.Name{CommonName: name} }
}

// Uses sets what a certificate may be used for; by default, for servers and clients.
func Uses(usages ...x509.ExtKeyUsage) Option {
	return func(c *x509.Certificate) { c.ExtKeyUsage = usages }
}

// From sets when a certificate becomes valid, in whole seconds.
func From(t time.Time) Option { return func(c *x509.Certificate) { c.NotBefore = t } }

// Until sets when a certificate expires, in whole seconds.
func Until(t time.Time) Option { return func(c *x509.Certificate) { c.NotAfter = t } }

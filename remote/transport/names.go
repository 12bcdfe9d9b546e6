package transport

import (
	"crypto/x509"
	"fmt"
	"net"
	"slices"

	"github.com/troupe-go/troupe/internal/ops/certname"
)

// matchesAny reports whether one of the patterns matches a name in a certificate.
func matchesAny(patterns []string, leaf *x509.Certificate) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return certname.Matches(p, leaf) })
}

// verifyAddr returns an error unless the certificate leaf is valid for the host of addr.
func verifyAddr(leaf *x509.Certificate, addr string) error {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return err
	}
	if err := leaf.VerifyHostname(host); err != nil {
		return fmt.Errorf("the certificate is not for the address %s: %w", addr, err)
	}
	return nil
}

package transport

import (
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
)

// ValidatePattern returns an error if a pattern for TLS.Allow is empty, has a misplaced "*", or
// would allow every certificate.
func ValidatePattern(pattern string) error {
	head, open := strings.CutSuffix(pattern, "*")
	_, rest, uri := strings.Cut(head, "://")
	switch {
	case pattern == "" || pattern == "*" || uri && rest == "" || uri && rest[0] == '/':
		return fmt.Errorf("the pattern %q allows everybody; leave it out to say so, or name a host", pattern)
	case uri && (strings.Contains(head, "*") || open && !strings.HasSuffix(head, "/")):
		return fmt.Errorf("the pattern %q: a star may only end a URI, after a slash", pattern)
	case !uri && (pattern == "*." || strings.Contains(strings.TrimPrefix(pattern, "*."), "*")):
		return fmt.Errorf("the pattern %q: a star stands for the first label of a name", pattern)
	}
	return nil
}

// MatchesName reports whether a pattern of TLS.Allow matches a name in a certificate.
func MatchesName(pattern string, leaf *x509.Certificate) bool {
	if strings.Contains(pattern, "://") {
		return slices.ContainsFunc(leaf.URIs, func(u *url.URL) bool {
			if head, open := strings.CutSuffix(pattern, "*"); open {
				return strings.HasPrefix(u.String(), head)
			}
			return u.String() == pattern
		})
	}
	if _, network, err := net.ParseCIDR(pattern); err == nil {
		return slices.ContainsFunc(leaf.IPAddresses, network.Contains)
	}
	if ip := net.ParseIP(pattern); ip != nil {
		return slices.ContainsFunc(leaf.IPAddresses, ip.Equal)
	}
	return slices.ContainsFunc(leaf.DNSNames, func(name string) bool {
		if parent, open := strings.CutPrefix(pattern, "*."); open {
			label, rest, ok := strings.Cut(name, ".")
			return ok && label != "" && label != "*" && strings.EqualFold(rest, parent)
		}
		return strings.EqualFold(name, pattern)
	})
}

// matchesAny reports whether one of the patterns matches a name in a certificate.
func matchesAny(patterns []string, leaf *x509.Certificate) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return MatchesName(p, leaf) })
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

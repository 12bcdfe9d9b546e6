package certname

import (
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
)

// ValidatePattern returns an error if a pattern is empty, has a misplaced "*", or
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

// Matches reports whether a pattern matches a name in a certificate.
func Matches(pattern string, leaf *x509.Certificate) bool {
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

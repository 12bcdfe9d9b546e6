package component

import (
	"bytes"
	"crypto/x509"
	"errors"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/callback"
	"github.com/troupe-go/troupe/internal/ops/certname"
)

// Trust describes the certificates that a port with TLS accepts.
type Trust struct {
	Authorities func() (*x509.CertPool, error)
	Allow       []string // patterns for the names in a certificate; empty allows all names
}

// The ports of a system are kept in one registry for each kind.
type (
	memberPort struct{ Trust }
	clientPort struct{ Trust }
)

var errClientsAreMembers = errors.New("every client of the gateway could join the cluster, because the nodes accept the same certificates: " +
	"list only the nodes' names in their TLS.Allow (the key tls.allow), or issue the clients' certificates from another authority")

// AddMemberPort records that any certificate that t accepts makes its holder a member. It fails if
// that includes the clients of a gateway that is already running.
func AddMemberPort(sys *actor.System, t Trust) error {
	if slices.ContainsFunc(All[clientPort](sys), func(clients clientPort) bool { return t.includes(clients.Trust) }) {
		return errClientsAreMembers
	}
	return Put(sys, "remoting", memberPort{t})
}

// AddClientPort records the certificates that the gateway at addr accepts. It fails if all of them
// would also admit a member.
func AddClientPort(sys *actor.System, addr string, t Trust) error {
	if slices.ContainsFunc(All[memberPort](sys), func(members memberPort) bool { return members.includes(t) }) {
		return errClientsAreMembers
	}
	return Put(sys, addr, clientPort{t})
}

// RemoveClientPort undoes [AddClientPort].
func RemoveClientPort(sys *actor.System, addr string) { Remove[clientPort](sys, addr) }

// includes reports whether t accepts every certificate that other accepts. A partial overlap doesn't
// count, because a gateway may trust the nodes' authority in order to serve the team's own programs.
func (t Trust) includes(other Trust) bool {
	allowsMore := func(pattern string) bool {
		return !slices.ContainsFunc(t.Allow, func(own string) bool { return covers(own, pattern) })
	}
	if len(t.Allow) > 0 && (len(other.Allow) == 0 || slices.ContainsFunc(other.Allow, allowsMore)) {
		return false
	}
	var own, others *x509.CertPool
	callback.Isolate(func() { // an error or a panic fails the port's handshakes, which report it
		own, _ = t.Authorities()
		others, _ = other.Authorities()
	})
	return own != nil && others != nil && containsPool(own, others)
}

// covers reports whether the pattern outer matches every name that the pattern inner matches. It
// tries outer on a certificate whose name is inner, or on both ends of a network.
func covers(outer, inner string) bool {
	matchesIP := func(ip net.IP) bool {
		return certname.Matches(outer, &x509.Certificate{IPAddresses: []net.IP{ip}})
	}
	if strings.EqualFold(outer, inner) && !strings.Contains(inner, "://") {
		return true
	}
	if _, network, err := net.ParseCIDR(inner); err == nil {
		last := slices.Clone(network.IP)
		for i := range last {
			last[i] |= ^network.Mask[i]
		}
		return matchesIP(network.IP) && matchesIP(last)
	}
	if ip := net.ParseIP(inner); ip != nil {
		return matchesIP(ip)
	}
	if strings.Contains(inner, "://") {
		return certname.Matches(outer, &x509.Certificate{URIs: []*url.URL{{Opaque: inner}}})
	}
	return certname.Matches(outer, &x509.Certificate{DNSNames: []string{inner}})
}

// containsPool reports whether outer has all authorities of inner. A pool reveals only the subjects
// of its certificates, and two authorities may have the same subject, so the answer is exact only for
// pools of equal size. Otherwise it errs towards true, which refuses a start.
func containsPool(outer, inner *x509.CertPool) bool {
	have, want := outer.Subjects(), inner.Subjects() //lint:ignore SA1019 the ports never use the system's pool
	if len(have) <= len(want) {
		return outer.Equal(inner)
	}
	for _, subject := range want {
		if !slices.ContainsFunc(have, func(s []byte) bool { return bytes.Equal(s, subject) }) {
			return false
		}
	}
	return true
}

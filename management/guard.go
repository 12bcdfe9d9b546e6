package management

import (
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
)

// guard decides which requests are authenticated and permitted.
type guard struct {
	sys *actor.System
	cfg Config
	// tokenSource is the environment variable or flag that supplies cfg.Token, or "" if there is none.
	tokenSource string
}

// admit reports whether r may proceed, and writes an error response if not. It refuses requests
// with an unknown Host header or without valid credentials. It refuses write requests if they are
// cross-origin or Config.Writes is off.
func (g guard) admit(w http.ResponseWriter, r *http.Request) bool {
	writes := isWrite(r)
	switch {
	case !g.allowsHost(r.Host):
		writeError(w, r, http.StatusMisdirectedRequest, "this node isn't known as "+r.Host+howToAllowHost)
	case g.cfg.Token == "":
		writeError(w, r, http.StatusForbidden, "this needs a token, and the node was started without one: set "+cmp.Or(g.tokenSource, tokenKey))
	case !g.authorized(r):
		w.Header().Set("WWW-Authenticate", `Bearer, Basic realm="troupe"`)
		writeError(w, r, http.StatusUnauthorized, "send the token as Authorization: Bearer …")
	case writes && new(http.CrossOriginProtection).Check(r) != nil:
		writeError(w, r, http.StatusForbidden, "the request comes from another site")
	case writes && !g.cfg.Writes:
		writeError(w, r, http.StatusForbidden, "the node was started without writes"+howToAllowWrites)
	default:
		return true
	}
	return false
}

// authorized reports whether r has valid credentials: the token, an accepted client certificate, or
// a connection through the Unix socket. It compares the token in constant time to prevent timing
// attacks.
func (g guard) authorized(r *http.Request) bool {
	if g.cfg.Token == "" {
		return false
	}
	if cameBySocket(r) || g.hasCertificate(r) {
		return true // file permissions or TLS have authenticated the client
	}
	token, bearer := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !bearer {
		_, token, _ = r.BasicAuth()
	}
	got, want := sha256.Sum256([]byte(token)), sha256.Sum256([]byte(g.cfg.Token))
	return subtle.ConstantTimeCompare(got[:], want[:]) == 1
}

// hasCertificate reports whether the client presented a verified certificate for one of the names
// in Config.Certificates.
func (g guard) hasCertificate(r *http.Request) bool {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 {
		return false
	}
	return slices.ContainsFunc(g.cfg.Certificates, func(name string) bool { return r.TLS.PeerCertificates[0].VerifyHostname(name) == nil })
}

// allowsHost reports whether the Host header host is an IP address, "localhost" or a configured
// name of this node. Other names are refused even if they resolve to this node, to prevent DNS
// rebinding.
func (g guard) allowsHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.Trim(host, "[]")
	advertised, _, _ := net.SplitHostPort(g.cfg.Advertise)
	return net.ParseIP(host) != nil || host == "localhost" || host != "" && host == advertised || slices.Contains(g.cfg.Hosts, host)
}

// audit logs r, with its client and parameters, if r requests a change (any method except GET and
// HEAD). The caller must have called readForm first.
func (g guard) audit(r *http.Request) {
	if isWrite(r) {
		g.sys.Log().Warn().Str("from", clientOf(r)).Str("method", r.Method).Str("path", r.URL.EscapedPath()).Str("form", auditedForm(r)).
			Msg("management: a client requests a change")
	}
}

// The endings of the errors for requests that a setting would allow.
const (
	howToAllowWrites = ": start the node with the setting management.writes, for example TROUPE_MANAGEMENT_WRITES=true"
	howToAllowValues = ": start the node with the setting management.values, for example TROUPE_MANAGEMENT_VALUES=true"
	howToAllowHost   = ": use its IP address, or add the name, without the port, to the setting management.hosts (TROUPE_MANAGEMENT_HOSTS)"
)

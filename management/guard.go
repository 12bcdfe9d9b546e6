package management

import (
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
}

// admit reports whether a request may proceed. It refuses requests without credentials
// or for another host, and writes that another site has made a browser send.
func (g guard) admit(w http.ResponseWriter, r *http.Request) bool {
	writes := isWrite(r)
	switch {
	case !g.allowsHost(r.Host):
		writeError(w, r, http.StatusMisdirectedRequest, "this node isn't known as "+r.Host+"; name it in Hosts")
	case g.cfg.Token == "":
		writeError(w, r, http.StatusForbidden, "this needs a token, and the node was started without one")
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

// authorized reports whether a client may read what isn't open to everybody. It takes constant time, so its duration
// reveals nothing about the token.
func (g guard) authorized(r *http.Request) bool {
	if g.cfg.Token == "" {
		return false
	}
	if cameBySocket(r) || g.hasCertificate(r) {
		return true // the system, or TLS, has checked who it is
	}
	token, bearer := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !bearer {
		_, token, _ = r.BasicAuth()
	}
	got, want := sha256.Sum256([]byte(token)), sha256.Sum256([]byte(g.cfg.Token))
	return subtle.ConstantTimeCompare(got[:], want[:]) == 1
}

// hasCertificate reports whether the client has shown a certificate that replaces the token.
func (g guard) hasCertificate(r *http.Request) bool {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 {
		return false
	}
	return slices.ContainsFunc(g.cfg.Certificates, func(name string) bool { return r.TLS.PeerCertificates[0].VerifyHostname(name) == nil })
}

// allowsHost reports whether the request is for this node. A foreign DNS name that resolves to
// this node isn't accepted.
func (g guard) allowsHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.Trim(host, "[]")
	advertised, _, _ := net.SplitHostPort(g.cfg.Advertise)
	return net.ParseIP(host) != nil || host == "localhost" || host != "" && host == advertised || slices.Contains(g.cfg.Hosts, host)
}

// audit logs a request for a change. Its form has been read.
func (g guard) audit(r *http.Request) {
	if isWrite(r) {
		g.sys.Log().Warn().Str("from", clientOf(r)).Str("method", r.Method).Str("path", r.URL.EscapedPath()).Str("form", auditedForm(r)).
			Msg("management: a client requests a change")
	}
}

const howToAllowWrites = ": start the node with the setting management.writes, for example TROUPE_MANAGEMENT_WRITES=true"

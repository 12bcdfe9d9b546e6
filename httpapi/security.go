package httpapi

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
)

// Credentials describes one way in which a client can identify itself; see [DocSecurity]. If
// several fields are set, a request needs all of them.
type Credentials struct {
	// AuthScheme is the scheme of the header Authorization, such as "Bearer" or "Basic".
	AuthScheme string
	// Cookie is the name of a cookie, such as "session".
	Cookie string
	// Header is the name of a header that contains an API key, such as "X-API-Key".
	Header string
}

// DocSecurity lists the credentials that the route accepts in the document, in place of
// [Config].AuthScheme. A client needs any one of them. Without arguments, it describes the route as
// public. It checks nothing: that is up to [Authorize], the other options, or middleware.
//
// By default, the document asks for Config.AuthScheme if the route has [Authorize], [Set], [ID] or
// [Check], because their functions may identify the caller. Use DocSecurity where that is wrong.
func DocSecurity(accepted ...Credentials) Option {
	accepted = append([]Credentials{}, accepted...) // not nil, which stands for the default
	invalid := slices.ContainsFunc(accepted, func(c Credentials) bool { return !token.MatchString(c.AuthScheme + c.Cookie + c.Header) })
	return newOption(!invalid, `the Credentials of DocSecurity are empty or invalid: want only names, as in Credentials{Cookie: "session"}`,
		func(s *settings) { s.credentials = accepted })
}

// securityName is the name of the document's security scheme for Config.AuthScheme.
const securityName = "authorization"

// describeSecurity returns the route's security requirements, and adds their schemes to the document.
func (rt *route) describeSecurity() (alternatives []map[string][]string) {
	s, accepted := rt.service, rt.credentials
	mayIdentify := len(rt.authorizers) > 0 || len(rt.setters) > 0 || rt.id != nil || len(rt.checks) > 0
	if accepted == nil && mayIdentify && s.cfg.AuthScheme != "" {
		accepted = []Credentials{{AuthScheme: s.cfg.AuthScheme}}
	}
	if accepted != nil { // an empty list also overrides the default that EditDocument may add
		alternatives = []map[string][]string{}
	}
	for _, c := range accepted {
		alternatives = append(alternatives, s.addSchemes(c))
	}
	return alternatives
}

var notInSchemeName = regexp.MustCompile(`[^-._A-Za-z0-9]`)

// addSchemes adds the security schemes of c to the document, and returns a requirement of them all.
func (s *service) addSchemes(c Credentials) map[string][]string {
	required := map[string][]string{}
	add := func(name string, scheme huma.SecurityScheme) {
		name = notInSchemeName.ReplaceAllStringFunc(name, func(c string) string { return fmt.Sprintf("_%x", c) })
		s.document.Components.SecuritySchemes[name], required[name] = &scheme, []string{}
	}
	if scheme := strings.ToLower(c.AuthScheme); scheme != "" {
		name := securityName
		if !strings.EqualFold(scheme, s.cfg.AuthScheme) {
			name += "-" + scheme
		}
		add(name, huma.SecurityScheme{Type: "http", Scheme: scheme})
	}
	if c.Cookie != "" {
		add("cookie-"+c.Cookie, huma.SecurityScheme{Type: "apiKey", In: "cookie", Name: c.Cookie})
	}
	if c.Header != "" {
		add("header-"+c.Header, huma.SecurityScheme{Type: "apiKey", In: "header", Name: c.Header})
	}
	return required
}

// challenge names the route's schemes for the header Authorization in a 401 response.
func (rt *route) challenge(header http.Header) {
	cfg, accepted := &rt.service.cfg, rt.credentials
	if accepted == nil {
		accepted = []Credentials{{AuthScheme: cfg.AuthScheme}}
	}
	var challenges []string
	for _, c := range accepted {
		if c.AuthScheme != "" {
			challenges = append(challenges, fmt.Sprintf("%s realm=%q", c.AuthScheme, cfg.Title))
		}
	}
	if len(challenges) > 0 {
		header["Www-Authenticate"] = challenges
	}
}

package certificate

import (
	"crypto/tls"
	"crypto/x509"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/callback"
	"github.com/troupe-go/troupe/internal/local/started"
	"github.com/troupe-go/troupe/remote/transport"
)

// Expiry is when the first certificate of a component expires.
type Expiry struct {
	Component string
	At        time.Time
}

// source has the certificates of one component.
type source struct {
	component string
	config    *tls.Config
	fixed     time.Time // the expiry of config.Certificates; zero: none

	mu      sync.Mutex
	loading bool
	loaded  time.Time // when the functions of config were last called
	dynamic time.Time // the expiry of what those functions returned
}

// reloadAfter is how long the results of a config's functions are reused.
const reloadAfter = time.Second

// Watch adds the certificates of a component, unless config is nil or the component is watched already.
func Watch(sys *actor.System, component string, config *tls.Config) {
	if config == nil {
		return
	}
	if all, err := started.On[*source](sys); err == nil {
		_, _ = all.Start(component, started.Settings{}, func() (*source, error) { // can't fail
			s := &source{component: component, config: config.Clone(), fixed: expiryOfAll(config.Certificates)}
			s.expiry(sys)
			return s, nil
		})
	}
}

// WatchTransport is [Watch] for a transport with TLS.
func WatchTransport(sys *actor.System, component string, t transport.Transport) {
	if tcp, ok := t.(*transport.TCP); ok && tcp != nil && tcp.TLS != nil {
		Watch(sys, component, &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return tcp.TLS.Certificate() }})
	}
}

// WatchStore is [Watch] for a store that has the method ClientTLS.
func WatchStore[S any](sys *actor.System, component string, store S) {
	if s, ok := any(store).(interface{ ClientTLS() *tls.Config }); ok {
		Watch(sys, component, s.ClientTLS())
	}
}

// Forget removes a component that has stopped.
func Forget(sys *actor.System, component string) { started.Remove[*source](sys, component) }

// Expiries returns the components that have a certificate, sorted by name. It doesn't block: the functions
// of a config run in the background, so a later call sees their results.
func Expiries(sys *actor.System) (all []Expiry) {
	for _, s := range started.All[*source](sys) {
		if at := s.expiry(sys); !at.IsZero() {
			all = append(all, Expiry{s.component, at})
		}
	}
	return all
}

func (s *source) expiry(sys *actor.System) time.Time {
	c, now := s.config, sys.Clock().Now()
	s.mu.Lock()
	at := earliest(s.fixed, s.dynamic)
	due := !s.loading && now.Sub(s.loaded) >= reloadAfter && (c.GetCertificate != nil || c.GetClientCertificate != nil || c.GetConfigForClient != nil)
	if due {
		s.loading, s.loaded = true, now
	}
	s.mu.Unlock()
	if due {
		sys.Executor().Go(s.load)
	}
	return at
}

// load calls the functions of the config as a handshake without a server name does. A function may refuse
// such a handshake, or panic; the previous result then stays in force.
func (s *source) load() {
	var at time.Time
	callback.Isolate(func() { at = expiryOfFunctions(s.config) })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loading = false
	if !at.IsZero() {
		s.dynamic = at
	}
}

func expiryOfFunctions(c *tls.Config) (at time.Time) {
	add := func(cert *tls.Certificate, err error) {
		if err == nil && cert != nil {
			at = earliest(at, expiryOfAll([]tls.Certificate{*cert}))
		}
	}
	if c.GetClientCertificate != nil {
		add(c.GetClientCertificate(&tls.CertificateRequestInfo{}))
	}
	if c.GetConfigForClient != nil {
		if inner, err := c.GetConfigForClient(&tls.ClientHelloInfo{}); err == nil && inner != nil {
			c, at = inner, earliest(at, expiryOfAll(inner.Certificates))
		}
	}
	if c.GetCertificate != nil {
		add(c.GetCertificate(&tls.ClientHelloInfo{}))
	}
	return at
}

// expiryOfAll returns the first expiry in the chains, or the zero time.
func expiryOfAll(chains []tls.Certificate) (at time.Time) {
	for _, chain := range chains {
		for _, der := range chain.Certificate {
			if cert, err := x509.ParseCertificate(der); err == nil {
				at = earliest(at, cert.NotAfter)
			}
		}
	}
	return at
}

// earliest ignores zero times.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

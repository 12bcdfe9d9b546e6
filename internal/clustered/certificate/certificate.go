package certificate

import (
	"crypto/tls"
	"crypto/x509"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/failure/callback"
	"github.com/troupe-go/troupe/remote/transport"
)

// Expiry is the earliest expiry time among the TLS certificates of one component.
type Expiry struct {
	Component string
	At        time.Time
}

// source tracks the expiry of one component's TLS certificates.
type source struct {
	component string
	config    *tls.Config
	fixed     time.Time // earliest expiry in config.Certificates; zero if none

	mu      sync.Mutex
	loading bool
	loaded  time.Time // when the TLS config's callbacks were last called
	dynamic time.Time // earliest expiry of the certificates from TLS callbacks
}

// reloadAfter is how long the certificates that a tls.Config's callbacks return are cached.
const reloadAfter = time.Second

// Watch registers the certificates in config under a component's name, so that [Expiries] reports
// them. It does nothing if config is nil or the component is already registered.
func Watch(sys *actor.System, name string, config *tls.Config) {
	if config == nil {
		return
	}
	if all, err := component.RegistryOf[*source](sys); err == nil {
		_, _ = all.Start(name, component.Settings{}, func() (*source, error) { // can't fail
			s := &source{component: name, config: config.Clone(), fixed: expiryOfAll(config.Certificates)}
			s.expiry(sys)
			return s, nil
		})
	}
}

// WatchTransport registers the certificate of t with [Watch], if t is a TCP transport that uses
// TLS.
func WatchTransport(sys *actor.System, name string, t transport.Transport) {
	if tcp, ok := t.(*transport.TCP); ok && tcp != nil && tcp.TLS != nil {
		Watch(sys, name, &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return tcp.TLS.Certificate() }})
	}
}

// WatchStore registers the client certificates of store with [Watch], if store has a ClientTLS
// method.
func WatchStore[S any](sys *actor.System, name string, store S) {
	if s, ok := any(store).(interface{ ClientTLS() *tls.Config }); ok {
		Watch(sys, name, s.ClientTLS())
	}
}

// Forget stops watching the certificates of a component. Call it when the component stops.
func Forget(sys *actor.System, name string) { component.Remove[*source](sys, name) }

// Expiries returns the earliest certificate expiry of each watched component, sorted by component
// name. It doesn't block: callbacks such as tls.Config.GetCertificate run in the background, and a
// later call reports their results.
func Expiries(sys *actor.System) (all []Expiry) {
	for _, s := range component.All[*source](sys) {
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

// load refreshes s.dynamic by calling the TLS config's certificate callbacks, as a handshake
// without a server name would. If the callbacks return no certificate or panic, the previous value
// is kept.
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

// expiryOfAll returns the earliest expiry of any certificate in chains, or the zero time if there
// is none.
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

// earliest returns the earlier of a and b. If one of them is zero, it returns the other.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

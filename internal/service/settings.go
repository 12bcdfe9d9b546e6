package service

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/ops/setting"
)

// Settings points to the sections of one troupe.Settings, so changes through it apply to that value.
type Settings struct {
	*config.Config
	Store *StoreSettings
	HTTP  *HTTPSettings
}

// StoreSettings has the fields of troupe.StoreSettings, which documents them.
type StoreSettings struct {
	URL            string
	SQL            string
	Schema         string
	Owner          string
	TakeOverFrom   string
	ConnectionsMax int
}

// HTTPSettings has the fields of troupe.HTTPSettings, which documents them.
type HTTPSettings struct {
	Listen         string
	TLS            *tls.Config
	Drain          time.Duration
	Grace          time.Duration
	ConnectionsMax int
	RequestsMax    int
}

// none is troupe.None, the value that disables a store, its owner or a server.
const none = "none"

// Validate returns an error for the first field that is out of range.
func (h HTTPSettings) Validate() error {
	if listen := setting.Trim(h.Listen); listen != "" && listen != none {
		if _, _, err := net.SplitHostPort(listen); err != nil {
			return fmt.Errorf("Listen %q: want host:port, :port or %s", h.Listen, none)
		}
	}
	switch {
	case h.Grace < 0:
		return fmt.Errorf("Grace %v: want a positive time, or 0 for the default", h.Grace)
	case h.TLS != nil && len(h.TLS.Certificates) == 0 && h.TLS.GetCertificate == nil && h.TLS.GetConfigForClient == nil:
		return errors.New("TLS has no certificate to serve with: set certificate and key")
	}
	return nil
}

const (
	clusterListenDefault   = "127.0.0.1:2551"
	discoveryListenDefault = ":2551" // with discovery through the database, this means all interfaces
	httpListenDefault      = "127.0.0.1:8080"
	drainDefault           = 5 * time.Second
)

func (h HTTPSettings) listen() string { return cmp.Or(setting.Trim(h.Listen), httpListenDefault) }

func (h HTTPSettings) grace() time.Duration { return cmp.Or(h.Grace, 10*time.Second) }

func (h HTTPSettings) drain(loopback bool) time.Duration {
	if h.Drain == 0 && !loopback {
		return drainDefault
	}
	return max(h.Drain, 0)
}

// owner returns the effective value of Store.Owner for the named service, or "" if the ownership
// check is turned off.
func (s Settings) owner(service string) string {
	if owner := setting.Trim(s.Store.Owner); owner == none {
		return ""
	} else if owner != "" {
		return owner
	}
	c := s.Cluster
	origin := cmp.Or(c.Advertise, c.Remote.Advertise, c.Listen, c.Remote.Listen)
	switch {
	case len(c.Seeds) > 0 && !s.discoversThroughDatabase():
		origin = c.Seeds[0]
	case c.Bootstrap != nil || c.JoinLater || s.discoversThroughDatabase():
		origin = "discovery"
	}
	return cmp.Or(c.Name, service) + "@" + origin
}

func (s Settings) discoversThroughDatabase() bool {
	return s.Cluster.Discovery == cluster.DiscoveryDatabase
}

// unbindMargin is the time allowed for closing the HTTP server, in addition to Drain and Grace.
const unbindMargin = 2 * time.Second

// ReserveShutdown sets the timeout of the shutdown phase that stops the HTTP server, so that it
// covers Drain and Grace. It keeps a timeout that the user has set, and returns a warning if that
// timeout is too short.
func (s Settings) ReserveShutdown() (warnings []string) {
	if s.System.Shutdown == nil {
		s.System.Shutdown = map[actor.Phase]actor.PhaseConfig{}
	}
	phase := s.System.Shutdown[actor.PhaseServiceUnbind]
	needed := s.HTTP.drain(false) + s.HTTP.grace() + unbindMargin
	phase.Timeout = cmp.Or(phase.Timeout, needed)
	if phase.Timeout < needed {
		warnings = append(warnings, fmt.Sprintf("system.shutdown.%s.timeout is %v, so a stop may cut requests off: "+
			"raise it to %v, or lower http.drain and http.grace", actor.PhaseServiceUnbind, phase.Timeout, needed))
	}
	s.System.Shutdown[actor.PhaseServiceUnbind] = phase
	return warnings
}

package bootstrap

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/troupe-go/troupe/internal/ops/platform"
)

// Config configures how a node finds its cluster. Only Discovery is required. All nodes
// should have the same settings.
type Config struct {
	// Discovery finds the contact points: the HTTP addresses at which nodes answer bootstrap
	// probes.
	Discovery Discovery
	// Listen is the address on which this node answers other nodes' bootstrap probes, such as
	// ":8558". Default: none; the probes are then answered by package management, or by the
	// program's own server if it serves the [Bootstrap] at [Path].
	Listen string
	// Required is how many nodes must answer, this one included, before one of them forms a
	// cluster. Default 2. Choose more than half of the nodes that start together: with fewer, two
	// groups that don't find each other form two clusters. A higher value makes a new cluster wait
	// for more nodes. While a cluster has fewer members than this, its members keep probing the
	// contact points.
	Required int
	// JoinOnly forbids this node to form a cluster. Set it on all nodes once there is a
	// cluster that must never be replaced by a new one. Default false.
	JoinOnly bool
	// IgnoreSilent lets this node form a cluster even if some contact points don't answer. Default
	// false: silent contact points may belong to a cluster on the other side of a partition.
	IgnoreSilent bool
	// StableMargin is how long the contact points must have stayed the same before a node forms a
	// cluster. Default 5 s. A higher value delays the first start; a lower one leaves less time for
	// nodes to learn of each other.
	StableMargin time.Duration
	// LookupEvery is the interval between lookups of the contact points. Default 1 s. After
	// failures the interval grows, up to StableMargin. A higher value delays the start; a lower one
	// puts more load on the discovery service.
	LookupEvery time.Duration
	// LookupTimeout is the timeout for one lookup of the contact points. Default 3 s. The sum of
	// LookupTimeout and LookupEvery must not exceed StableMargin.
	LookupTimeout time.Duration
	// ProbeEvery is the time between two probes of a contact point, plus a random
	// jitter of up to a fifth. Default 1 s. A higher value delays joining.
	ProbeEvery time.Duration
	// ProbeTimeout is how long a contact point may take to answer. Default 1 s, at most
	// ProbeEvery. With a lower value, slow nodes count as silent.
	ProbeTimeout time.Duration
	// Token is a secret that nodes send with their probes, as "Authorization: Bearer …". It must
	// have at least 16 bytes. Default: none; probes aren't authenticated.
	Token string
	// TLS encrypts probes and their answers. Set it on all nodes or on none. It supplies both the
	// certificate with which this node answers, and the authorities that this node trusts when it
	// probes. Set its ServerName if the certificates don't name the addresses of the contact
	// points. Default: none.
	TLS *tls.Config
	// Transport sends this node's probes. Default: an HTTP transport that uses the field TLS, and
	// no proxy.
	Transport http.RoundTripper
}

const minToken = 16

func (c Config) withDefaults() Config {
	c.Required = cmp.Or(c.Required, 2)
	c.StableMargin = cmp.Or(c.StableMargin, 5*time.Second)
	c.LookupEvery = cmp.Or(c.LookupEvery, time.Second)
	c.LookupTimeout = cmp.Or(c.LookupTimeout, 3*time.Second)
	c.ProbeEvery = cmp.Or(c.ProbeEvery, time.Second)
	c.ProbeTimeout = cmp.Or(c.ProbeTimeout, time.Second)
	if c.Transport == nil {
		transport := platform.Transport(c.TLS)
		transport.DisableKeepAlives = true // don't keep a connection open to every contact point
		c.Transport = transport
	}
	return c
}

// fresh returns the maximum age of a responsive contact point's latest answer: the probe interval,
// plus its jitter, plus the probe timeout.
func (c Config) fresh() time.Duration { return c.ProbeEvery + c.ProbeEvery/5 + c.ProbeTimeout }

// Validate returns an error that names the settings that are missing, out of range, or
// contradict each other.
func (c Config) Validate() error {
	var errs []error
	configErr := func(is bool, format string, args ...any) {
		if is {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	configErr(c.Discovery == nil, "Discovery is missing: choose one, such as Kubernetes or DNS")
	configErr(c.Required < 0, "Required %d: want 1 or more, or 0 for the default", c.Required)
	configErr(c.Token != "" && len(c.Token) < minToken, "Token has %d bytes: choose at least %d, at random", len(c.Token), minToken)
	configErr(c.Listen != "" && c.TLS != nil && len(c.TLS.Certificates) == 0 && c.TLS.GetCertificate == nil && c.TLS.GetConfigForClient == nil,
		"TLS has no certificate, and this node answers at %s: set Certificates or GetCertificate", c.Listen)
	c = c.withDefaults()
	if min(c.StableMargin, c.LookupEvery, c.LookupTimeout, c.ProbeEvery, c.ProbeTimeout) < 0 {
		return errors.Join(append(errs, errors.New("a time is negative: want positive times, or 0 for the default"))...)
	}
	configErr(c.ProbeTimeout > c.ProbeEvery, "ProbeTimeout %v: want at most ProbeEvery, %v", c.ProbeTimeout, c.ProbeEvery)
	configErr(c.LookupEvery+c.LookupTimeout > c.StableMargin, "StableMargin %v: want at least %v, which is LookupEvery and LookupTimeout",
		c.StableMargin, c.LookupEvery+c.LookupTimeout)
	configErr(2*c.fresh() > c.StableMargin, "StableMargin %v: want at least %v, which is twice the time in which a contact point is asked and answers",
		c.StableMargin, 2*c.fresh())
	return errors.Join(errs...)
}

package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/resolver"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/remote"
)

// Validate reports which fields are out of range, and what they should be. Addresses are
// only checked when the node binds them.
func (c Config) Validate() error {
	var errs []error
	h := c.Heartbeat
	for _, d := range []struct {
		name  string
		value time.Duration
	}{
		{"Every", h.Every}, {"AcceptablePause", h.AcceptablePause}, {"ReapEvery", h.ReapEvery}, {"FirstAnswer", h.FirstAnswer},
	} {
		if d.value < 0 {
			errs = append(errs, fmt.Errorf("Heartbeat.%s %v: want a positive time, or 0 for the default", d.name, d.value))
		}
	}
	if c.CrashLoopDelay > time.Hour {
		errs = append(errs, fmt.Errorf("CrashLoopDelay %v: want at most 1h, 0 for the default, or a negative time for no delays", c.CrashLoopDelay))
	}
	if h.MonitoredBy < 0 {
		errs = append(errs, fmt.Errorf("Heartbeat.MonitoredBy %d: want 1 or more, or 0 for the default", h.MonitoredBy))
	}
	if h.Threshold < 0 {
		errs = append(errs, fmt.Errorf("Heartbeat.Threshold %v: want a positive level, or 0 for the default", h.Threshold))
	}
	if c.Bootstrap != nil {
		if len(c.Seeds) > 0 || c.JoinLater {
			errs = append(errs, errors.New("Bootstrap finds the cluster by itself: set neither Seeds nor JoinLater"))
		}
		if err := c.Bootstrap.Validate(); err != nil {
			errs = append(errs, fmt.Errorf("Bootstrap: %w", err))
		}
	}
	if err := c.validateDiscovery(); err != nil {
		errs = append(errs, err)
	}
	if err := c.zoneTable(membership.Node{}).Validate(); err != nil {
		errs = append(errs, fmt.Errorf("Zone, OtherZones: %w", err))
	}
	if err := c.Lease.validate(c.downing()); err != nil {
		errs = append(errs, err)
	}
	if c.Downing != nil {
		if err := resolver.Validate(c.Downing); err != nil {
			errs = append(errs, fmt.Errorf("Downing: %w", err))
		}
	}
	return errors.Join(errs...)
}

func (c Config) validateDiscovery() error {
	switch {
	case c.Discovery > DiscoveryDatabase:
		return fmt.Errorf("Discovery %d: want DiscoveryNone or DiscoveryDatabase", c.Discovery)
	case c.Discovery == DiscoveryDatabase && c.Zone != "":
		return errors.New("Discovery through the database would join the nodes of all zones into one cluster: use Seeds or Bootstrap with a Zone")
	}
	return nil
}

// waits reports whether the node waits for an explicit join call, from the application or the
// bootstrapper, instead of joining through Seeds at startup.
func (c Config) waits() bool { return c.JoinLater || c.Bootstrap != nil }

// canonical returns c with its addresses in the form in which other nodes know them; see
// canonicalAddr.
func (c Config) canonical() Config {
	c.Listen, c.Advertise = canonicalAddr(c.Listen), canonicalAddr(c.Advertise)
	c.Remote.Listen, c.Remote.Advertise = canonicalAddr(c.Remote.Listen), canonicalAddr(c.Remote.Advertise)
	c.Seeds, c.OtherZones = canonicalAddrs(c.Seeds), canonicalAddrs(c.OtherZones)
	return c
}

// freePort reports whether the operating system chooses the node's port. No existing cluster can
// then have the node's address as a seed.
func (c Config) freePort() bool {
	r := c.remote("")
	_, port, err := net.SplitHostPort(r.Listen)
	return r.Advertise == "" && (r.Listen == "" || err == nil && port == "0")
}

func canonicalAddrs(addrs []string) []string {
	addrs = slices.Clone(addrs)
	for i, a := range addrs {
		addrs[i] = canonicalAddr(a)
	}
	return addrs
}

// canonicalAddr returns addr with its IP address and port in their shortest form, which
// is also what a listener bound to it reports: "[0:0:0:0:0:0:0:1]:02551" becomes
// "[::1]:2551". An address with a host name stays as it is.
func canonicalAddr(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return addr
	}
	if n, err := strconv.ParseUint(port, 10, 16); err == nil {
		port = strconv.FormatUint(n, 10)
	}
	return net.JoinHostPort(ip.Unmap().String(), port)
}

func (c Config) downing() downing.Strategy {
	if c.Downing == nil {
		return downing.KeepMajority{}
	}
	// The lease store is consulted only for the value, so a pointer would never down anybody.
	if leased, ok := c.Downing.(*downing.LeaseMajority); ok && leased != nil {
		return *leased
	}
	return c.Downing
}

func (c Config) remote(name string) remote.Config {
	r := c.Remote
	if c.Listen != "" {
		r.Listen = c.Listen
	}
	if c.Advertise != "" {
		r.Advertise = c.Advertise
	}
	r.Cluster = name
	r.IgnoreFailures = true // the cluster detects and reports failures itself
	if c.zoned() {
		r.GiveUpAfter = cmp.Or(r.GiveUpAfter, zoneGiveUpAfter)
	}
	return r
}

// effectiveConfig returns c with the defaults filled in, and with the addresses and settings that
// remoting and the membership core actually use.
func (c Config) effectiveConfig(name string, wire *remote.Remote, core *gossip.Core) Config {
	c.Name, c.Downing, c.Heartbeat = name, c.downing(), c.Heartbeat.withDefaults()
	c.Remote, c.Membership = wire.Config(), core.Config()
	c.CrashLoopDelay = cmp.Or(c.CrashLoopDelay, 20*time.Second)
	c.Listen, c.Advertise, c.Seeds = wire.Bound(), wire.Addr(), c.Membership.Seeds
	return c
}

func (c Config) membership(name string, self membership.Node) membership.Config {
	m := c.Membership
	m.Self, m.Cluster, m.Roles, m.Seeds, m.AppVersion = self, c.scope(name), c.Roles, c.Seeds, c.AppVersion
	if len(m.Seeds) == 0 && !c.waits() {
		m.Seeds = []string{self.Addr}
		if c.freePort() { // no cluster knows this address, so don't wait for an invitation
			m.ListenFor = cmp.Or(m.ListenFor, -1)
		}
	}
	if c.Bootstrap != nil && c.Discovery == DiscoveryDatabase {
		// Let bootstrap search first, because it also finds members that aren't listed in the database.
		m.ListenFor = cmp.Or(m.ListenFor, 5*time.Second)
	}
	m.Settings = append([]membership.Setting{{Key: setting.JoinDowning, Value: strategyText(c.downing())}}, m.Settings...)
	return m
}

func newContacts(clock actor.Clock, cfg Config) *contacts {
	c := &contacts{clock: clock}
	if _, off := cfg.downing().(downing.Off); !off {
		h := cfg.Heartbeat.withDefaults()
		// The other side may have heard this node for the last time one heartbeat earlier.
		c.deadAfter = h.AcceptablePause + cfg.downing().Timing().OrDefaults(0).StableAfter - h.Every
	}
	return c
}

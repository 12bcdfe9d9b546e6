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

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/setting"
	"github.com/troupe-go/troupe/remote"
)

// Config configures a node of a cluster. The zero value forms a cluster of one node on
// the loopback interface.
type Config struct {
	// Name is the name of the cluster. Nodes with different names never join each
	// other. Default: the name of the actor system.
	Name string
	// Listen is the address to accept connections on, and Advertise the address at which
	// other nodes reach this one; see [remote.Config]. They override the fields of
	// Remote.
	Listen, Advertise string
	// Seeds are the addresses through which a node joins, written as the nodes advertise
	// them. List the same ones in the same order on every node: only the first seed ever
	// forms a cluster. More seeds make joining and restarting safer; ideally, list every
	// node that has a fixed address. Default: this node alone, which forms a cluster at
	// once.
	Seeds []string
	// JoinLater makes the node wait for [Cluster.Join] instead of joining
	// through Seeds.
	JoinLater bool
	// Bootstrap finds the other nodes where no address is known in advance, such as in
	// Kubernetes. It replaces Seeds. Set it to a Config of package cluster/bootstrap.
	// Default: none.
	Bootstrap Bootstrapper
	// Zone is the region or data centre of this node: at most 63 letters, digits, - and _.
	// The nodes of a zone have seeds, a leader and a downing decision of their own, and run
	// their own singletons and shards; a zone that is cut off from the others goes on by
	// itself. Seeds lists nodes of this zone only. Default: all nodes are in one zone.
	Zone string
	// OtherZones are addresses of nodes in other zones, written as these nodes advertise
	// them: at most 64. One that answers is enough to find all zones. Default: none.
	OtherZones []string
	// Roles say what this node is for: at most 32 roles of at most 64 bytes each.
	Roles []string
	// AppVersion is the version of the application on this node, such as "1.4.2".
	// During a rolling update, new shards go to the newest version. Default: none. See
	// [membership.CompareVersions].
	AppVersion string
	// Downing decides which nodes survive when some can't reach each other. It must be
	// the same on all nodes. Default: [downing.KeepMajority] with its defaults.
	Downing downing.Strategy
	// Lease is only needed for [downing.LeaseMajority].
	Lease Lease

	// Heartbeat configures the failure detector.
	Heartbeat Heartbeat
	// Membership has the finer settings of the membership protocol. This package sets
	// Self, Cluster, Roles, AppVersion, Seeds and Rand.
	Membership membership.Config
	// Remote has the finer settings of remoting, such as its transport. This package
	// sets Cluster and IgnoreFailures.
	Remote remote.Config
}

// Bootstrapper brings a node into its cluster without seeds.
type Bootstrapper interface {
	// Validate reports settings that are missing or wrong, before the node opens a port.
	Validate() error
	// Bootstrap starts the search, and returns at once. The cluster calls it once. pending
	// says why the node isn't in a cluster yet.
	Bootstrap(*Cluster) (pending func() string, err error)
}

// Heartbeat configures the failure detector. The zero value finds a crash after about
// four seconds.
type Heartbeat struct {
	// Every is the time between two heartbeats to a node. Default 500 ms. A higher
	// value finds crashes later, a lower one costs more traffic.
	Every time.Duration
	// AcceptablePause is how much longer than usual a node may be silent before it counts
	// as unreachable. Default 3 s. A higher value delays the detection of crashes by as
	// much; a lower one mistakes pauses of a process or the network for crashes. A node
	// whose own timers run late allows up to four times as much.
	AcceptablePause time.Duration
	// Threshold is the level of suspicion (phi) at which a node counts as unreachable.
	// Default 8: one false alarm in a hundred million, judging by the heartbeat intervals
	// so far. 12 suits noisy machines.
	Threshold float64
	// ReapEvery is the time between two checks for silent nodes. Default 100 ms. A higher
	// value delays the detection of crashes by up to as much.
	ReapEvery time.Duration
	// FirstAnswer is how long a new node may take to answer its first heartbeat before
	// its silence starts to count. Default 750 ms.
	FirstAnswer time.Duration
	// Fixed replaces the adaptive detector with a plain timeout: a node is unreachable
	// after Every plus AcceptablePause without an answer. Threshold is then ignored.
	// Default false.
	Fixed bool
	// MonitoredBy is how many members monitor each member. Default 9. A higher value
	// costs more traffic; with a lower one, fewer members notice a partition.
	MonitoredBy int
}

func (h Heartbeat) withDefaults() Heartbeat {
	h.Every = cmp.Or(h.Every, 500*time.Millisecond)
	h.AcceptablePause = cmp.Or(h.AcceptablePause, 3*time.Second)
	h.Threshold = cmp.Or(h.Threshold, 8)
	h.ReapEvery = cmp.Or(h.ReapEvery, 100*time.Millisecond)
	h.FirstAnswer = cmp.Or(h.FirstAnswer, 750*time.Millisecond)
	h.MonitoredBy = cmp.Or(h.MonitoredBy, membership.MonitoredBy)
	return h
}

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
	if err := c.zoneTable(membership.Node{}).Validate(); err != nil {
		errs = append(errs, fmt.Errorf("Zone, OtherZones: %w", err))
	}
	if err := c.Lease.validate(c.downing()); err != nil {
		errs = append(errs, err)
	}
	if c.Downing != nil {
		if err := downing.Validate(c.Downing); err != nil {
			errs = append(errs, fmt.Errorf("Downing: %w", err))
		}
	}
	return errors.Join(errs...)
}

// waits reports whether the node doesn't join by itself when it starts.
func (c Config) waits() bool { return c.JoinLater || c.Bootstrap != nil }

// canonical returns c with its addresses in the form in which other nodes know them; see
// canonicalAddr.
func (c Config) canonical() Config {
	c.Listen, c.Advertise = canonicalAddr(c.Listen), canonicalAddr(c.Advertise)
	c.Remote.Listen, c.Remote.Advertise = canonicalAddr(c.Remote.Listen), canonicalAddr(c.Remote.Advertise)
	c.Seeds, c.OtherZones = canonicalAddrs(c.Seeds), canonicalAddrs(c.OtherZones)
	return c
}

// freePort reports whether the system picks the port, which makes the address new to
// every cluster.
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
		r.GiveUpAfter = cmp.Or(r.GiveUpAfter, zonesGiveUp)
	}
	return r
}

// inForce returns c with the defaults filled in.
func (c Config) inForce(name string, wire *remote.Remote, core *membership.Core) Config {
	c.Name, c.Downing, c.Heartbeat = name, c.downing(), c.Heartbeat.withDefaults()
	c.Remote, c.Membership = wire.Config(), core.Config()
	c.Listen, c.Advertise, c.Seeds = wire.Bound(), wire.Addr(), c.Membership.Seeds
	return c
}

func (c Config) membership(name string, self membership.Node) membership.Config {
	m := c.Membership
	m.Self, m.Cluster, m.Roles, m.Seeds, m.AppVersion = self, c.scope(name), c.Roles, c.Seeds, c.AppVersion
	if len(m.Seeds) == 0 && !c.waits() {
		m.Seeds = []string{self.Addr}
		if c.freePort() { // the address is new: no cluster can know this node
			m.ListenFor = cmp.Or(m.ListenFor, -1)
		}
	}
	m.Settings = append([]membership.Setting{{Key: setting.JoinDowning, Value: strategyText(c.downing())}}, m.Settings...)
	return m
}

package troupe

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/ops/setting"
)

// Settings configures a node. The zero value runs one node on loopback. The settings are read from
// these sources, each of which overrides the earlier ones: [Options].Settings, the file named by
// the flag -config, environment variables that begin with TROUPE_, flags, and [Options].Configure.
//
// To keep the application's settings in the same file, embed Settings in a struct, and pass a
// pointer to that struct as Options.Settings.
type Settings struct {
	// Config holds the sections system, cluster, management, sharding and entityTypes. Two
	// addresses behave differently from their documentation in the underlying packages:
	// Cluster.Listen defaults to "127.0.0.1:2551", and Management.Listen may be [None].
	//
	// On Linux, Cluster.ProofOfDeath is turned on before the other sources are read, so false in
	// Options.Settings has no effect. To turn it off from code, set it to false in Options.Configure.
	//
	// If Cluster.Discovery is the database, Cluster.Listen defaults to port 2551 of all interfaces,
	// and Cluster.Advertise to the address from which the node reaches the database. That default of
	// Listen is chosen before Options.Configure runs, so set Discovery in one of the other sources.
	config.Config
	// Store specifies where events, snapshots, reminders and projection offsets are stored.
	Store StoreSettings
	// HTTP configures the server of [Node.Serve].
	HTTP HTTPSettings
}

// Configurable is a *[Settings], or a pointer to a struct that embeds Settings.
type Configurable interface{ nodeSettings() *Settings }

func (s *Settings) nodeSettings() *Settings { return s }

// None is the value that disables Store.URL, Store.SQL, Store.Owner, HTTP.Listen or
// Management.Listen in [Settings].
const None = "none"

// StoreSettings specifies which store a node opens.
type StoreSettings struct {
	// URL is the database URL or file path of the node's store. The store is opened by the first of
	// [Options].Drivers that accepts the URL. Default: the database of a driver that has the
	// program's own pool or configuration; else the service's name with ".db", or no store if there
	// is no driver. With [None], the node has no store, and can only send to persistent entities
	// that nodes with other roles host. If a flag, a variable or the file gives URL, SQL or Schema an
	// empty value, the node uses the default only if that file or schema already exists.
	URL string
	// SQL is the URL or file path of an additional SQL database, for a node whose store doesn't
	// support SQL. That database is returned by [Node.DB], and holds the offset of each
	// [SQLProjection]. It also holds the reminders and the offsets of other projections, unless the
	// store keeps those itself. All nodes that set SQL must name the same database, which must be
	// available when they start. Setting SQL is an error if the store supports SQL. Default: none,
	// so that a component that needs SQL refuses to start.
	SQL string
	// Schema is the schema of a journal in PostgreSQL. Default "troupe". Clusters that share a
	// database need a schema each.
	Schema string
	// Owner identifies the cluster that the store belongs to. A node with a different Owner can't
	// open the store. Default: the cluster's name, "@" and the first seed, which is the only node
	// that can form the cluster; without seeds, the node's own address follows the "@", and with
	// discovery, the word "discovery". Set Owner if the first seed may change, or if two clusters
	// with the same name use discovery. [None] turns the protection off.
	Owner string
	// TakeOverFrom names the store's previous Owner, and allows this cluster to take the store
	// over. Default: none. Any nodes of the previous owner that are still running stop at their
	// next write.
	TakeOverFrom string
	// ConnectionsMax is the maximum number of connections that this node opens to PostgreSQL, for
	// the journal, reminders, projections and [Node.DB] together; it must be at least 4. Default:
	// the driver's limits, which permit 21. With a lower value, more nodes can share one server,
	// but each node runs fewer queries in parallel.
	ConnectionsMax int

	emptySchema string // the variable or the line of the file that has left Schema empty, if any
}

// HTTPSettings configure the server of [Node.Serve]. Drain, Grace and RequestsMax also apply to the
// servers of [Node.Adopt], and Drain and Grace to the listeners of [Node.ServeConns].
type HTTPSettings struct {
	// Listen is the address of the application's HTTP server. Default "127.0.0.1:8080". With
	// [None], this node doesn't start the server.
	Listen string
	// TLS configures encryption for the application's HTTP server. Default nil: none.
	TLS *tls.Config
	// Drain is how long a stopping node keeps accepting requests after it has reported that it isn't
	// ready. Default 5 s, and none on loopback; negative means none. A lower value stops the node
	// sooner, but a slow load balancer then sends requests to a closed port.
	Drain time.Duration
	// Grace is how long a stopping node waits for requests in progress, after Drain has passed.
	// Default 10 s. If requests are still running then, their connections are closed, and [Run]
	// returns an error. A higher value delays the hand-off of shards. The reads of WebSockets and of
	// [Node.ServeConns] end within its first quarter, and their contexts after three quarters.
	Grace time.Duration
	// ConnectionsMax is the maximum number of open HTTP connections. At the limit, a new connection
	// replaces the one that has been idle for longest. Default: one for each 64 KiB of the memory
	// limit, and at most half of the descriptor limit; negative means no limit. A higher value lets
	// clients use up the memory and file descriptors that the cluster needs. An eighth of the
	// connections is reserved for answering health probes and refusing requests. With HTTP/1,
	// streams and WebSockets may use at most half of the connections.
	ConnectionsMax int
	// RequestsMax is the maximum number of HTTP requests in progress; a single URL path may use at
	// most half of them. Further requests receive the status 503 at once. Streams, including
	// WebSockets, have a separate limit of the same size. Default: one for each 128 KiB of the
	// memory limit, and no limit without a memory limit; negative means no limit. Lower it if
	// requests need much memory. While less than 10 % of the memory is free, the limit drops to a
	// sixteenth. The default limit doesn't count requests that have been open for a second or more,
	// such as long polls.
	RequestsMax int
}

// Validate returns an error for the first field that is out of range.
func (h HTTPSettings) Validate() error {
	if listen := setting.Trim(h.Listen); listen != "" && listen != None {
		if _, _, err := net.SplitHostPort(listen); err != nil {
			return fmt.Errorf("Listen %q: want host:port, :port or %s", h.Listen, None)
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

func (h HTTPSettings) listen() string       { return cmp.Or(setting.Trim(h.Listen), httpListenDefault) }
func (h HTTPSettings) grace() time.Duration { return cmp.Or(h.Grace, 10*time.Second) }

func (h HTTPSettings) drain(loopback bool) time.Duration {
	if h.Drain == 0 && !loopback {
		return drainDefault
	}
	return max(h.Drain, 0)
}

// owner returns the effective value of Store.Owner for the named service, or "" if the ownership
// check is turned off.
func (s *Settings) owner(service string) string {
	if owner := setting.Trim(s.Store.Owner); owner == None {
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

func (s *Settings) discoversThroughDatabase() bool {
	return s.Cluster.Discovery == cluster.DiscoveryDatabase
}

// clone returns a copy that shares none of the maps and slices that this package changes.
func (s Settings) clone() *Settings {
	s.System.Shutdown, s.System.LogLevels = maps.Clone(s.System.Shutdown), maps.Clone(s.System.LogLevels)
	s.EntityTypes = maps.Clone(s.EntityTypes)
	s.Cluster.Membership.Settings = slices.Clone(s.Cluster.Membership.Settings)
	return &s
}

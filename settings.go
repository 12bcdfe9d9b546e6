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

	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/ops/setting"
)

// Settings configure a node. The zero value runs one node on loopback. Later sources win: the values
// in [Options].Settings, the file of the flag -config, variables that begin with TROUPE_, flags, and
// [Options].Configure.
//
// To have the application's settings in the same file, embed Settings in a struct, and pass a pointer
// to that struct as Options.Settings.
type Settings struct {
	// Config has the sections system, cluster, management, sharding and entityTypes. Two addresses
	// differ from what their packages say: Cluster.Listen defaults to "127.0.0.1:2551", and
	// Management.Listen may be [None].
	config.Config
	// Store says where events, snapshots, reminders and the progress of projections are stored.
	Store StoreSettings
	// HTTP configures the server of [Node.Serve].
	HTTP HTTPSettings
}

// Configurable is a *[Settings], or a pointer to a struct that embeds Settings.
type Configurable interface{ nodeSettings() *Settings }

func (s *Settings) nodeSettings() *Settings { return s }

// None turns off Store.URL, Store.SQL, Store.Owner, HTTP.Listen or Management.Listen in [Settings].
const None = "none"

// StoreSettings say which store a node opens.
type StoreSettings struct {
	// URL is the URL of a database or the path of a file; the first of [Options].Drivers that accepts
	// it opens it. Default: the database of a driver that has the program's own pool or configuration; else
	// the service's name with ".db", or no store if there is no driver. A node
	// with [None] has no store, and can only send to the persistent entities of other roles.
	URL string
	// SQL names a SQL database beside a store that has no SQL, in the same way as URL. It has [Node.DB] and the progress of each
	// [SQLProjection]. It also has the reminders and the progress of other projections, unless the store keeps those itself. All nodes that
	// set SQL must name the same database, which must be available when they start. A node whose store has SQL refuses the setting.
	// Default: none, so that a component that needs SQL refuses to start.
	SQL string
	// Schema is the schema of a journal in PostgreSQL. Default "troupe". Clusters that share a database need a
	// schema each.
	Schema string
	// Owner identifies the cluster. A node with another owner can't open the store. Default: the
	// cluster's name, "@" and the first seed, which is the only node that can form the cluster;
	// without seeds, the node's own address; with discovery, "discovery". Set Owner if the first seed
	// may change, or if two clusters with one name use discovery. [None] turns the protection off.
	Owner string
	// TakeOverFrom is the owner from which this cluster takes the store over. Default: none. The
	// remaining nodes of the former owner stop at their next write.
	TakeOverFrom string
	// ConnectionsMax is the most connections that this node opens to PostgreSQL, for the journal, reminders,
	// projections and [Node.DB] together; at least 4. Default: the driver's limits, which permit 21. With a lower value
	// more nodes fit on one server, and each node runs fewer queries in parallel.
	ConnectionsMax int
}

// HTTPSettings configure the server of [Node.Serve]. Drain, Grace and RequestsMax also apply to the servers of [Node.Adopt].
type HTTPSettings struct {
	// Listen is the address to serve on. Default "127.0.0.1:8080". With [None], this node serves no
	// requests.
	Listen string
	// TLS configures encryption. Default nil: none.
	TLS *tls.Config
	// Drain is how long a stopping node keeps accepting requests after it has reported that it isn't
	// ready. Default 5 s, and none on loopback; negative means none. A lower value stops the node
	// sooner, but a slow load balancer then sends requests to a closed port.
	Drain time.Duration
	// Grace is how long the requests in progress may take after Drain. Default 10 s. Then their
	// connections are closed, and [Run] returns an error. A higher value delays the hand-off of shards.
	Grace time.Duration
	// ConnectionsMax is how many connections may be open. At the limit, a new connection replaces the longest idle
	// connection. Default: one for each 64 KiB of the memory limit, and at most half of the descriptor limit;
	// negative means no limit. A higher value lets clients take the memory and descriptors that the cluster needs.
	// An eighth of the connections stays free for health probes and refusals. With HTTP/1, streams and WebSockets
	// get at most half of the connections.
	ConnectionsMax int
	// RequestsMax is how many requests may be in progress, of which one path gets at most half. Further requests get
	// the status 503 at once. As many streams may be open in addition. Default: one for each 128 KiB of the memory
	// limit, and no limit without a memory limit; negative means no limit. Lower it if requests need much memory.
	// While less than 10 % of memory is free, the limit drops to a sixteenth. A WebSocket counts as a stream.
	// The default limit doesn't count requests that have been open for a second, such as long polls.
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
	clusterListenDefault = "127.0.0.1:2551"
	httpListenDefault    = "127.0.0.1:8080"
	drainDefault         = 5 * time.Second
)

func (h HTTPSettings) listen() string       { return cmp.Or(setting.Trim(h.Listen), httpListenDefault) }
func (h HTTPSettings) grace() time.Duration { return cmp.Or(h.Grace, 10*time.Second) }

func (h HTTPSettings) drain(loopback bool) time.Duration {
	if h.Drain == 0 && !loopback {
		return drainDefault
	}
	return max(h.Drain, 0)
}

// owner returns the owner of the store of a service, or "" for none.
func (s *Settings) owner(service string) string {
	if owner := setting.Trim(s.Store.Owner); owner == None {
		return ""
	} else if owner != "" {
		return owner
	}
	c := s.Cluster
	origin := cmp.Or(c.Advertise, c.Remote.Advertise, c.Listen, c.Remote.Listen)
	switch {
	case len(c.Seeds) > 0:
		origin = c.Seeds[0]
	case c.Bootstrap != nil || c.JoinLater:
		origin = "discovery"
	}
	return cmp.Or(c.Name, service) + "@" + origin
}

// clone returns a copy that shares none of the maps and slices that this package changes.
func (s Settings) clone() *Settings {
	s.System.Shutdown, s.System.LogLevels = maps.Clone(s.System.Shutdown), maps.Clone(s.System.LogLevels)
	s.EntityTypes = maps.Clone(s.EntityTypes)
	s.Cluster.Membership.Settings = slices.Clone(s.Cluster.Membership.Settings)
	return &s
}

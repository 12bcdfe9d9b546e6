package troupe

import (
	"crypto/tls"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/service"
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
	return service.HTTPSettings(h).Validate()
}

// clone returns a copy that shares none of the maps and slices that this package changes.
func (s Settings) clone() *Settings {
	s.System.Shutdown, s.System.LogLevels = maps.Clone(s.System.Shutdown), maps.Clone(s.System.LogLevels)
	s.EntityTypes = maps.Clone(s.EntityTypes)
	s.Cluster.Membership.Settings = slices.Clone(s.Cluster.Membership.Settings)
	return &s
}

// sections returns pointers to the sections of s, for package service, which can't name the types
// of this package.
func (s *Settings) sections() service.Settings {
	return service.Settings{Config: &s.Config, Store: (*service.StoreSettings)(&s.Store), HTTP: (*service.HTTPSettings)(&s.HTTP)}
}

// Check reads the configuration file, the environment and the flags as [Run] does, and returns the
// error with which a node would reject the settings; see [config.Check]. It also returns the
// warnings that the node would log. Check opens no store and no port. It modifies Options.Settings,
// so don't start a node with that value afterwards. Options.Loaded must be false.
func Check(name string, o Options) (warnings []string, err error) {
	if o.Loaded {
		return nil, errors.New("with Options.Loaded there is no source to check: call config.Check where the program reads its settings")
	}
	_, from := o.sources(name)
	return from.Check()
}

// sources returns the settings that o points to, and the sources from which they are read.
func (o Options) sources(name string) (*Settings, service.Sources) {
	into := o.Settings
	if into == nil {
		into = new(Settings)
	}
	s := into.nodeSettings()
	from := service.Sources{
		Name: name, Into: into, Settings: s.sections(), Drivers: o.Drivers,
		Flags: o.Flags, Forms: o.Forms, Args: o.Args, Loaded: o.Loaded, HasOpenAPI: o.OpenAPI != nil,
	}
	if o.Configure != nil {
		from.Configure = func() error { return o.Configure(s) }
	}
	return s, from
}

package node

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/remote"
	oteltroupe "github.com/troupe-go/troupe/telemetry/otel"
)

// The roles of nodes.
const (
	// RoleEndpoint is the role of nodes that serve HTTP and host no entities.
	RoleEndpoint = "endpoint"
	// RoleEntity is the role of nodes that host entities.
	RoleEntity = "entity"
)

// Config configures a node. Role, Listen and either Seeds or Bootstrap are required, and
// Data too for the role RoleEntity.
type Config struct {
	Role string
	// Version is the version of the program, for rolling updates. Default empty: none.
	Version string
	// Listen is the node's address in the cluster, host:port.
	Listen string
	// Seeds are the addresses to join through, the same on all nodes. The first
	// may form the cluster.
	Seeds []string
	// Bootstrap finds the nodes to join if there are no Seeds. It needs Origin. Default nil.
	Bootstrap cluster.Bootstrapper
	// Origin identifies the cluster as the owner of its data, so that other clusters can't use that
	// data. It must be the same on all nodes, and stay the same when the whole cluster restarts.
	// Default: the first seed.
	Origin string
	// Pod is the name of the node's Kubernetes pod. If it is set, the node publishes the pod's
	// deletion cost, so that Kubernetes removes pods with few shards first. Default empty: no cost
	// is published.
	Pod string
	// Remote configures how nodes authenticate each other: secrets and TLS. The zero value
	// is enough for nodes on one machine.
	Remote remote.Config
	// Settings holds the detailed settings from a configuration file and the environment. The other
	// fields of Config override them, except for Version. Its roles are added to Role.
	Settings troupe.Settings
	// HTTP is the address to serve HTTP on, host:port; empty for none.
	HTTP string
	// Token is the secret that authorises an operator to inspect this node, through the dashboard
	// of any node. It must have at least 16 bytes. Default empty: nobody has access.
	Token string
	// Dashboard is the address (host:port) of the node's management API and dashboard, or empty for
	// none. It requires Token.
	Dashboard string
	// Data is where an entity node stores its entities: the path of an SQLite file, or the URL of a
	// PostgreSQL or Cassandra database.
	Data string
	// TakeOverFrom names another cluster whose data this cluster takes over. The error that refuses
	// access to the data contains the name to use. Default empty: no takeover.
	TakeOverFrom string
	// VerifyReads makes entities check with the journal that this node still owns them before they
	// answer queries. Without the check, a node that was cut off and stops too late may return
	// stale state.
	VerifyReads bool
	// AskTimeout is how long a request waits for its entity. Default 3 s. With a higher value,
	// requests survive longer moves of a shard.
	AskTimeout time.Duration
	// Drain is how long a node that was asked to leave keeps answering HTTP requests after
	// it has reported that it isn't ready. Default 0.
	Drain time.Duration
	// Traces records the spans of requests, and of the actors that handle them. Default nil: no
	// tracing.
	Traces trace.TracerProvider
	// ProofOfDeath turns proof of death on or off, and overrides Settings. Default nil: Troupe's
	// default applies, unless Settings comes from a file that sets it.
	ProofOfDeath *bool
	// Log is the node's logger. Default nil: the log is discarded.
	Log *slog.Logger
}

func (c Config) origin() string {
	if c.Origin == "" {
		return c.Seeds[0]
	}
	return c.Origin
}

// options converts c to the options for [troupe.Run].
func (c Config) options() troupe.Options {
	s := &troupe.Settings{Config: c.Settings.Config, HTTP: c.Settings.HTTP, Store: troupe.StoreSettings{URL: troupe.None}}
	o := troupe.Options{Settings: s, Loaded: true, JournalKey: settingJournal}
	if c.ProofOfDeath != nil {
		o.Configure = func(s *troupe.Settings) error {
			s.Cluster.ProofOfDeath = *c.ProofOfDeath
			return nil
		}
	}
	s.System.Logger = c.Log
	if c.Traces != nil {
		s.System.Tracer = oteltroupe.NewTracer(c.Traces)
	}
	roles := s.Cluster.Roles
	if !slices.Contains(roles, c.Role) {
		roles = append([]string{c.Role}, roles...)
	}
	s.Cluster = config.Or(cluster.Config{Listen: c.Listen, Seeds: c.Seeds, Bootstrap: c.Bootstrap, Roles: roles, Remote: c.Remote}, s.Cluster)
	s.Cluster.AppVersion = cmp.Or(s.Cluster.AppVersion, c.Version)
	s.Sharding.RebalanceEvery = cmp.Or(s.Sharding.RebalanceEvery, rebalanceEvery)
	s.HTTP.Listen, s.HTTP.Drain = cmp.Or(c.HTTP, troupe.None), cmp.Or(c.Drain, -1)
	s.HTTP.Grace = cmp.Or(s.HTTP.Grace, c.AskTimeout+graceMargin)
	s.Management = c.management()
	if c.Role == RoleEntity {
		driver, store := c.store()
		o.Drivers, s.Store = []persistence.Driver{driver}, store
	}
	return o
}

// store returns the driver and the settings of an entity node's store.
func (c Config) store() (persistence.Driver, troupe.StoreSettings) {
	driver, at := locate(c.Data)
	s := c.Settings.Store
	s.URL, s.Owner, s.TakeOverFrom = at, cmp.Or(s.Owner, ownerOf(c.origin())), c.TakeOverFrom
	return driver, s
}

// management returns the configuration of the node's management API. A node without a management
// port can only be inspected through the node that serves the dashboard. A node without a token
// can't be inspected at all.
func (c Config) management() management.Config {
	m := config.Or(management.Config{Listen: c.Dashboard, Token: c.Token}, c.Settings.Management)
	m.Listen = cmp.Or(m.Listen, troupe.None)
	return m
}

// StopsWithin returns the longest time that the node needs to leave the cluster and exit. Don't
// kill its process earlier.
func (c Config) StopsWithin() time.Duration {
	return cmp.Or(c.Settings.System.StopBudget, c.Drain+max(c.AskTimeout, c.Settings.HTTP.Grace)+stopWithin)
}

// Validate reports all missing or conflicting fields in one error. It doesn't check individual
// values, which the command-line parser has validated.
func (c Config) Validate() error {
	var errs []error
	if c.Bootstrap != nil && (len(c.Seeds) > 0 || c.Origin == "") {
		errs = append(errs, errors.New("nodes that find each other need an origin, and no seeds"))
	}
	if c.Role == RoleEntity && c.Data == "" {
		errs = append(errs, errors.New("no data: an entity node needs a file or a database"))
	}
	needsToken := func(what string, isUsed bool) {
		if isUsed && c.management().Token == "" {
			errs = append(errs, fmt.Errorf("%s needs a token: set TROUPE_TOKEN", what))
		}
	}
	needsToken("the dashboard", c.Dashboard != "")
	needsToken("management.writes", c.Settings.Management.Writes)
	needsToken("management.values", c.Settings.Management.Values)
	needsToken("management.reportsIn", c.Settings.Management.ReportsIn != "")
	return errors.Join(errs...)
}

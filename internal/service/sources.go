package service

import (
	"cmp"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"reflect"
	"regexp"
	"runtime"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/gossip/memberdata"
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/remote"
)

// Environment variables that a node reads in addition to those that package config reads.
const (
	secretVariable = "CLUSTER_SECRET"
	// alsoVariable holds a second secret that the node accepts while the first is being replaced.
	alsoVariable = "CLUSTER_SECRET_ALSO"
)

// Sources describes where the settings of a node come from. The fields without a comment are those
// of troupe.Options.
type Sources struct {
	Name     string   // the name of the service
	Into     any      // pointer to the program's struct that receives the file and the variables
	Settings Settings // the node's own sections of Into

	Drivers   []persistence.Driver
	Flags     func(*flag.FlagSet)
	Forms     []config.Form
	Args      []string
	Loaded    bool
	Configure func() error

	HasOpenAPI bool // whether the flag -openapi exists
}

// Load reads the configuration file, the environment and the flags into o.Into.
func (o Sources) Load() (Invocation, error) { return o.load(config.Loader.Load) }

// Check is like Load, but also returns the errors that a node would report only during its start.
func (o Sources) Check() (warnings []string, err error) {
	asked, err := o.load(config.Loader.Check)
	if err != nil {
		return asked.Warnings, setting.NameToken(err, asked.TokenSource)
	}
	return asked.Warnings, checkConnectionsMax(o.Name, *o.Settings.Store, o.Drivers)
}

// minConnections is the smallest Store.ConnectionsMax that the PostgreSQL driver accepts.
const minConnections = 4

// postgresURL matches the URLs and connection strings of PostgreSQL.
var postgresURL = regexp.MustCompile(`^postgres(ql)?://|(^|\s)(host|dbname)=`)

// checkConnectionsMax returns an error if s.ConnectionsMax is too low for PostgreSQL. It duplicates
// the driver's check, because the caller of troupe.Check may not include that driver. Other stores
// ignore the setting. If there is neither a URL nor a driver, the kind of store is unknown, and the
// check applies.
func checkConnectionsMax(name string, s StoreSettings, drivers []persistence.Driver) error {
	url := setting.Trim(s.URL)
	if url == "" && len(drivers) > 0 {
		url = defaultStore(name, drivers)
	}
	applies := url == "" || postgresURL.MatchString(url) || postgresURL.MatchString(setting.Trim(s.SQL))
	if applies && s.ConnectionsMax != 0 && s.ConnectionsMax < minConnections {
		return fmt.Errorf("store.connectionsMax is %d: PostgreSQL needs at least %d, or 0 for the default", s.ConnectionsMax, minConnections)
	}
	return nil
}

// Invocation holds what the configuration file, the environment and the flags specify besides the
// settings, such as a request to do something other than running a node.
type Invocation struct {
	Warnings      []string // warnings about the settings, for the node's log
	TokenSource   string   // the variable that supplies the management token, or ""
	PrintsOpenAPI bool     // whether the flag -openapi is set
	BackupDir     string   // directory given with -backup; empty to run a node
	// backupIncomplete is the flag -backup-incomplete, which lets a backup succeed even if an
	// additional journal can't be copied.
	backupIncomplete bool
	emptySchema      string // the variable or the line of the file that has left Store.Schema empty, if any
}

// load reads the settings from the configuration file, the environment and the flags. read is
// config.Loader.Load or config.Loader.Check.
func (o Sources) load(read func(config.Loader, string, any) error) (asked Invocation, err error) {
	s := o.Settings
	// This default comes before the other sources, unlike those of complete, because they turn the
	// setting off by writing its zero value.
	if runtime.GOOS == "linux" && config.AllowsProofOfDeath(*s.Config) {
		s.Cluster.ProofOfDeath = true
	}
	if o.Loaded {
		err = s.complete(o)
		return Invocation{TokenSource: s.tokenSource(o)}, err
	}
	flags := newFlags(o)
	// Flags override the file, so they are applied after it. But -config names the file, so parse
	// the flags once beforehand without applying them.
	given, err := flags.values(o.Args, func(file string) bool { return hasOnlySettings(file, o.Into, o.Forms) })
	if err != nil {
		return Invocation{}, err
	}
	// The document doesn't depend on the settings, so a build can print it without having any.
	if on, _ := strconv.ParseBool(given["openapi"]); on && o.HasOpenAPI {
		return Invocation{PrintsOpenAPI: true}, nil
	}
	if dir, ok := given["backup"]; ok && setting.Trim(dir) == "" {
		return Invocation{}, fmt.Errorf("-backup is empty: name a new directory; %w", ErrUsage)
	}
	empty := map[string]string{}
	err = read(config.Loader{
		Forms: o.Forms,
		Warn:  func(warning string) { asked.Warnings = append(asked.Warnings, warning) },
		Empty: func(key, place string) { empty[key] = place },
		Complete: func(isSet func(key string) bool) error {
			sources := storeSources{initial: *s.Store, flags: given, empty: empty, isSet: isSet}
			if err := s.readFlags(flags.FlagSet, o.Args); err != nil {
				return err
			}
			if err := s.complete(o); err != nil {
				return err
			}
			asked.emptySchema = sources.emptyPlace("store.schema", "", sources.initial.Schema, s.Store.Schema)
			return sources.refuseNewStore(o.Name, *s.Store, o.Drivers)
		},
	}, given["config"], o.Into)
	asked.TokenSource = s.tokenSource(o)
	asked.BackupDir, asked.backupIncomplete = setting.Trim(given["backup"]), flags.isOn("backup-incomplete")
	if err == nil && asked.backupIncomplete && asked.BackupDir == "" {
		err = fmt.Errorf("-backup-incomplete needs -backup; %w", ErrUsage)
	}
	return asked, err
}

// hasOnlySettings reports whether file loads without an error into a new value of the same type as
// like. It returns false for anything but a regular file, because a pipe can be read only once, and
// the application needs its contents.
func hasOnlySettings(file string, like any, forms []config.Form) bool {
	t := reflect.TypeOf(like)
	info, err := os.Stat(file)
	if err != nil || !info.Mode().IsRegular() || t.Kind() != reflect.Pointer {
		return false
	}
	trial := config.Loader{Forms: forms, Warn: func(string) {}}
	return trial.Load(file, reflect.New(t.Elem()).Interface()) == nil
}

// readFlags applies the flags in args to s. It also reads the management token and the cluster
// secret from the environment, unless they are already set.
func (s Settings) readFlags(flags *flag.FlagSet, args []string) error {
	s.Management.Token = cmp.Or(s.Management.Token, setting.Trim(os.Getenv(setting.TokenVariable)))
	if err := flags.Parse(args); err != nil {
		return fmt.Errorf("%w; %w", err, ErrUsage)
	}
	return s.readSecretVariable()
}

// readSecretVariable reads the cluster's shared secret from CLUSTER_SECRET, and a second one from
// CLUSTER_SECRET_ALSO, unless a secret is already configured.
func (s Settings) readSecretVariable() error {
	wire := &s.Cluster.Remote
	first, second := os.Getenv(secretVariable), os.Getenv(alsoVariable)
	hasSecond := strings.TrimSpace(second) != ""
	switch {
	case len(wire.Secrets) > 0 || first == "" && !hasSecond:
		return nil
	case first == "":
		return fmt.Errorf("%s is set without %s: put the secret that this node presents into %[2]s", alsoVariable, secretVariable)
	}
	secret, err := remote.NewSecret([]byte(first))
	if err != nil {
		return fmt.Errorf("%s: %w", secretVariable, err)
	}
	wire.Secrets = []remote.Secret{secret}
	if hasSecond {
		also, err := remote.NewSecret([]byte(second))
		if err != nil {
			return fmt.Errorf("%s: %w", alsoVariable, err)
		}
		wire.Secrets = append(wire.Secrets, also)
	}
	return nil
}

// complete fills in a service's defaults, calls o.Configure, and validates the settings that
// are used before the cluster starts.
func (s Settings) complete(o Sources) error {
	if s.Cluster.Remote.Listen == "" {
		fallback := clusterListenDefault
		if s.discoversThroughDatabase() {
			fallback = discoveryListenDefault
		}
		s.Cluster.Listen = cmp.Or(s.Cluster.Listen, fallback)
	}
	if o.Configure != nil {
		if err := o.Configure(); err != nil {
			return err
		}
	}
	if s.Store.ConnectionsMax < 0 {
		return fmt.Errorf("Store: ConnectionsMax %d: want a positive number, or 0 for the default", s.Store.ConnectionsMax)
	}
	if err := s.HTTP.Validate(); err != nil {
		return fmt.Errorf("HTTP: %w", err)
	}
	// The store records the first seed as its owner, and would then refuse the corrected address.
	for _, seed := range s.Cluster.Seeds {
		if _, err := netip.ParseAddrPort(seed); err == nil {
			continue // the cluster accepts any spelling of an IP address
		}
		if err := memberdata.ValidAddr(seed); err != nil {
			return fmt.Errorf("Seeds: %w", err)
		}
	}
	return s.checkDiscovery()
}

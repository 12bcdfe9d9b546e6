package troupe

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/remote"
)

// Variables that a node reads besides those of package config.
const (
	tokenVariable  = "TROUPE_TOKEN" // as for the troupe command
	secretVariable = "CLUSTER_SECRET"
)

// storeVariable is the variable of package config for Store.URL.
const storeVariable = "TROUPE_STORE_URL"

// Check reads the file, the variables and the flags as [Run] does, and returns why a node would refuse
// the settings; see [config.Check]. The warnings are those that the node would log. Check opens no
// store and no port, and leaves Options.Settings of no use for a node. Options.Loaded must be false.
func Check(name string, o Options) (warnings []string, err error) {
	if o.Loaded {
		return nil, errors.New("with Options.Loaded there is no source to check: call config.Check where the program reads its settings")
	}
	asked, err := load(name, o, config.Loader.Check)
	if err == nil {
		err = checkConnectionsMax(name, asked.settings.Store, o.Drivers)
	}
	return asked.warnings, err
}

// minConnections is the smallest budget that the driver for PostgreSQL accepts.
const minConnections = 4

// postgresURL matches the URLs and connection strings of PostgreSQL.
var postgresURL = regexp.MustCompile(`^postgres(ql)?://|(^|\s)(host|dbname)=`)

// checkConnectionsMax anticipates the check of the driver for PostgreSQL, which the caller of [Check] may lack. Other
// stores ignore the budget. Without a URL and without drivers the store is unknown, and the budget must be valid.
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

// invocation is what the sources ask of a process.
type invocation struct {
	settings  *Settings
	warnings  []string // about the settings
	backupDir string   // of the flag -backup; empty: run a node
	// backupIncomplete accepts a backup that lacks a second journal.
	backupIncomplete bool
}

// load reads all sources. read is a method of the loader.
func load(name string, o Options, read func(config.Loader, string, any) error) (_ invocation, err error) {
	into := o.Settings
	if into == nil {
		into = new(Settings)
	}
	s := into.nodeSettings()
	if o.Loaded {
		err = s.complete(o)
		return invocation{settings: s.clone()}, err
	}
	flags := newFlags(name, s, o.Flags)
	// Flags win over the file, so they are applied after it, but one of them names the file.
	given, err := flags.values(o.Args, func(file string) bool { return hasOnlySettings(file, into, o.Forms) })
	if err != nil {
		return invocation{}, err
	}
	if dir, ok := given["backup"]; ok && setting.Trim(dir) == "" {
		return invocation{}, fmt.Errorf("-backup is empty: name a new directory; %w", errUsage)
	}
	var warnings []string
	err = read(config.Loader{
		Forms: o.Forms,
		Warn:  func(warning string) { warnings = append(warnings, warning) },
		Complete: func(isSet func(key string) bool) error {
			programURL := s.Store.URL
			if err := s.readFlags(flags.FlagSet, o.Args, isSet("cluster.remote.plaintext")); err != nil {
				return err
			}
			if err := s.complete(o); err != nil {
				return err
			}
			chosen := setting.Trim(s.Store.URL) != "" && (s.Store.URL != programURL || isSet("store.url"))
			source, fallback := emptyStoreSource(given, isSet("store.url")), cmp.Or(setting.Trim(s.Store.URL), defaultStore(name, o.Drivers))
			if source == "" || chosen || len(o.Drivers) == 0 || !isNewFile(fallback) {
				return nil
			}
			warning, err := judgeNewFile(source, fallback, o.Drivers)
			if err == nil {
				warnings = append(warnings, warning)
			}
			return err
		},
	}, given["config"], into)
	asked := invocation{s.clone(), warnings, setting.Trim(given["backup"]), flags.isOn("backup-incomplete")}
	if err == nil && asked.backupIncomplete && asked.backupDir == "" {
		err = fmt.Errorf("-backup-incomplete needs -backup; %w", errUsage)
	}
	return asked, err
}

// hasOnlySettings reports whether a file would load without an error into settings of the type of like. A pipe can be read
// only once, so it is left to the application.
func hasOnlySettings(file string, like Configurable, forms []config.Form) bool {
	t := reflect.TypeOf(like)
	info, err := os.Stat(file)
	if err != nil || !info.Mode().IsRegular() || t.Kind() != reflect.Pointer {
		return false
	}
	trial := config.Loader{Forms: forms, Warn: func(string) {}}
	return trial.Load(file, reflect.New(t.Elem()).Interface()) == nil
}

// emptyStoreSource returns the flag, variable or key that is meant to name the store, but is empty.
func emptyStoreSource(flags map[string]string, keyIsSet bool) string {
	if value, given := flags["data"]; given && setting.Trim(value) == "" {
		return "-data"
	}
	if value, given := os.LookupEnv(storeVariable); given && setting.Trim(value) == "" {
		return storeVariable
	}
	if keyIsSet {
		return "store.url"
	}
	return ""
}

// isNewFile reports whether a store is a file that doesn't exist.
func isNewFile(url string) bool {
	if url == None || strings.Contains(url, "://") || strings.Contains(url, "=") {
		return false
	}
	_, err := os.Stat(strings.TrimPrefix(url, "sqlite:"))
	return err != nil
}

// judgeNewFile decides whether an empty source may fall back to a new file. An empty value usually comes from an unset
// variable. If the program supports another database, its data is probably there, and a new file would give wrong answers.
func judgeNewFile(source, file string, drivers []persistence.Driver) (warning string, err error) {
	if slices.ContainsFunc(drivers, func(d persistence.Driver) bool { return d == nil || !d.Accepts(file) }) {
		return "", fmt.Errorf("%s is empty: name a database or a file, or leave it out to create %s; %w", source, file, errUsage)
	}
	return fmt.Sprintf("%s is empty, so the node creates %s: name a file on a disk that outlasts the process, or leave it out", source, file), nil
}

// readFlags applies the flags, and the variables that stand in for missing settings.
func (s *Settings) readFlags(flags *flag.FlagSet, args []string, plaintextIsSet bool) error {
	s.Management.Token = cmp.Or(s.Management.Token, setting.Trim(os.Getenv(tokenVariable)))
	if err := flags.Parse(args); err != nil {
		return fmt.Errorf("%w; %w", err, errUsage)
	}
	flags.Visit(func(f *flag.Flag) { plaintextIsSet = plaintextIsSet || f.Name == "plaintext" })
	return s.readSecretVariable(plaintextIsSet)
}

// readSecretVariable applies the variable with the nodes' secret, unless another source has a secret.
func (s *Settings) readSecretVariable(plaintextIsSet bool) error {
	wire, text := &s.Cluster.Remote, os.Getenv(secretVariable)
	if text == "" || len(wire.Secrets) > 0 {
		return nil
	}
	secret, err := remote.NewSecret([]byte(text))
	if err != nil {
		return fmt.Errorf("%s: %w", secretVariable, err)
	}
	// The variable is the short way to run in a private network. TLS, if it is configured, still applies,
	// and package remote and the doctor report unencrypted traffic.
	wire.Secrets = []remote.Secret{secret}
	if !plaintextIsSet {
		wire.Plaintext = true
	}
	return nil
}

// complete adds the defaults of this package, and lets the program change the result.
func (s *Settings) complete(o Options) error {
	if s.Cluster.Remote.Listen == "" {
		s.Cluster.Listen = cmp.Or(s.Cluster.Listen, clusterListenDefault)
	}
	if o.Configure != nil {
		if err := o.Configure(s); err != nil {
			return err
		}
	}
	if s.Store.ConnectionsMax < 0 {
		return fmt.Errorf("Store: ConnectionsMax %d: want a positive number, or 0 for the default", s.Store.ConnectionsMax)
	}
	if err := s.HTTP.Validate(); err != nil {
		return fmt.Errorf("HTTP: %w", err)
	}
	return nil
}

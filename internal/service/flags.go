package service

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/transport"
)

// ErrUsage is wrapped by the errors that report an invalid command line.
var ErrUsage = errors.New("see -help")

// commandLine is a flag set with the application's flags and Troupe's built-in flags. If both
// define a name, the application's flag is used.
type commandLine struct {
	*flag.FlagSet
	replaced map[string]bool // names of the built-in flags that the application redefines
}

// values returns the values that args gives to Troupe's built-in flags, by flag name, without
// applying them. It omits flags that the application has redefined.
//
// A redefined -config is an exception if isSettings reports that its file contains only valid
// Troupe settings. The flag is then treated as built-in, because ignoring those settings could
// start the node on the wrong store.
func (c commandLine) values(args []string, isSettings func(file string) bool) (map[string]string, error) {
	given, err := checkFlags(c.FlagSet, args)
	if c.replaced["config"] && given["config"] != "" && isSettings(given["config"]) {
		delete(c.replaced, "config")
	}
	maps.DeleteFunc(given, func(name, _ string) bool { return c.replaced[name] })
	return given, err
}

// isOn reports whether the named built-in boolean flag is true. Call it after the flags have been
// parsed.
func (c commandLine) isOn(name string) bool {
	return !c.replaced[name] && c.Lookup(name).Value.String() == "true"
}

func newFlags(o Sources) commandLine {
	name, s := o.Name, o.Settings
	replaced := map[string]bool{}
	flags := flag.NewFlagSet(name, flag.ContinueOnError)
	if o.Flags != nil {
		o.Flags(flags)
	}
	flags.SetOutput(io.Discard) // the caller reports errors
	own := flag.NewFlagSet(name, flag.ContinueOnError)
	s.defineFlags(name, own)
	if o.HasOpenAPI {
		own.Bool("openapi", false, "print the OpenAPI document of the HTTP API and exit")
	}
	own.VisitAll(func(f *flag.Flag) {
		if flags.Lookup(f.Name) == nil {
			flags.Var(f.Value, f.Name, f.Usage)
		} else {
			replaced[f.Name] = true
		}
	})
	return commandLine{flags, replaced}
}

func (s Settings) defineFlags(name string, flags *flag.FlagSet) {
	text := func(flagName string, to *string, usage string) {
		flags.Func(flagName, usage, func(v string) error {
			*to = cmp.Or(setting.Trim(v), *to)
			return nil
		})
	}
	c := &s.Cluster
	flags.String("config", "", "YAML `file` with settings; environment variables and flags override it")
	text("data", &s.Store.URL, "`path` of a file, for nodes on one machine, or the URL of a database (default "+withoutPassword(cmp.Or(s.Store.URL, name+".db"))+")")
	text("sql", &s.Store.SQL, "`URL` of a SQL database for reminders, sagas and tables, if the database of -data has no SQL")
	flags.Func("data-connections", "maximum number of `connections` from this node to PostgreSQL, at least 4 (default: the driver's limits)", s.setConnectionsMax)
	flags.String("backup", "", "copy the SQLite files of -data into this new `directory` and exit; other nodes may run meanwhile")
	flags.Bool("backup-incomplete", false, "with -backup: succeed even if a second SQLite journal can't be copied")
	text("take-over-from", &s.Store.TakeOverFrom, "take over a store that belongs to this `owner`, another cluster; stop all of that cluster's nodes first")
	text("http", &s.HTTP.Listen, "`address` of the application's HTTP server, or none (default "+s.HTTP.listen()+")")
	text("listen", &c.Listen, "`address` to listen on for other nodes (default "+cmp.Or(c.Listen, clusterListenDefault)+"; with -discovery database, all interfaces)")
	text("advertise", &c.Advertise, "`address` by which the other nodes know this node, if it differs from -listen")
	text("management", &s.Management.Listen, "`address` of the management server, for operators and probes, or none (default "+cmp.Or(s.Management.Listen, "127.0.0.1:8558")+")")
	flags.Func("seeds", "`addresses` of the seed nodes, comma-separated and the same on all nodes (default: this node alone)", func(v string) error {
		if seeds := setting.Addresses(v); len(seeds) > 0 {
			c.Seeds, c.Bootstrap = seeds, nil
		}
		return nil
	})
	flags.Func("discovery", "`way` to find the other nodes without seeds: database, or none (default none)", s.setDiscovery)
	flags.Func("roles", "`roles` of this node, comma-separated", func(v string) error {
		c.Roles = setting.SplitList(v)
		return nil
	})
	flags.Func("log", "lowest `level` that is logged: debug, info, warn or error (default info)", s.setLogLevel)
	flags.Func("stop-budget", "`time` that a graceful shutdown may take, such as 55s (default: only each shutdown phase's timeout applies)", s.setStopBudget)
	flags.Func("secret", "`file` with a secret that all nodes share, to authenticate each other and encrypt their traffic", func(path string) error {
		secret, err := remote.ReadSecret(path)
		c.Remote.Secrets = []remote.Secret{secret}
		return err
	})
	flags.Func("tls", "PEM `files` with the node's certificate, its key and the trusted authorities, comma-separated", s.setTLS)
	flags.BoolFunc("plaintext", "don't encrypt with the secret between nodes that both have this flag, for example inside a service mesh", func(v string) (err error) {
		c.Remote.Plaintext, err = setting.ParseBool(v)
		return err
	})
	flags.BoolFunc("proof-of-death", "fail over at once when a node's process exits; turn it off with -proof-of-death=false (default true on Linux)", s.setProofOfDeath)
}

// mayHavePassword matches a URL with credentials or query parameters, and a key=value connection
// string with a password.
var mayHavePassword = regexp.MustCompile(`(?i):.*@|://.*=|(password|pwd)\s*=`)

// withoutPassword returns url unchanged, unless it may contain a password. In that case it returns
// a description without the credentials.
func withoutPassword(url string) string {
	if mayHavePassword.MatchString(url) {
		return describeStore(url)
	}
	return url
}

func (s Settings) setConnectionsMax(text string) error {
	if setting.Trim(text) == "" { // ignore an empty value, as from an unset shell variable
		return nil
	}
	most, err := strconv.Atoi(setting.Trim(text))
	if err != nil {
		return errors.New("want a number")
	}
	s.Store.ConnectionsMax = most
	return nil
}

func (s Settings) setDiscovery(text string) error {
	switch strings.ToLower(setting.Trim(text)) {
	case "": // ignore an empty value, as from an unset shell variable
	case "database":
		s.Cluster.Discovery = cluster.DiscoveryDatabase
	case none:
		s.Cluster.Discovery = cluster.DiscoveryNone
	default:
		return errors.New("want database or none; other kinds of discovery are set in the section cluster.bootstrap")
	}
	return nil
}

func (s Settings) setLogLevel(name string) error {
	level, err := zerolog.ParseLevel(strings.Replace(strings.ToLower(name), "warning", "warn", 1))
	if err != nil || name == "" {
		return errors.New("want debug, info, warn or error")
	}
	levels := map[string]zerolog.Level{}
	maps.Copy(levels, s.System.LogLevels)
	levels["/"] = level
	s.System.LogLevels = levels
	return nil
}

func (s Settings) setStopBudget(text string) error {
	if setting.Trim(text) == "" { // ignore an empty value, as from an unset shell variable
		return nil
	}
	budget, err := time.ParseDuration(setting.Trim(text))
	if err != nil || budget < 0 {
		return errors.New("want a time such as 55s, or 0 for no limit")
	}
	s.System.StopBudget = budget
	return nil
}

func (s Settings) setProofOfDeath(text string) (err error) {
	if setting.Trim(text) == "" { // ignore an empty value, as from an unset shell variable
		return nil
	}
	s.Cluster.ProofOfDeath, err = setting.ParseBool(text)
	return err
}

func (s Settings) setTLS(list string) error {
	files := setting.SplitList(list)
	if len(files) != 3 {
		return fmt.Errorf("%d files: want three, the certificate, the key and the authorities", len(files))
	}
	keys, err := transport.LoadKeys(files[0], files[1], files[2])
	if err != nil {
		return err
	}
	s.Cluster.Remote.Transport, s.Cluster.Remote.Keys = &transport.TCP{TLS: keys.TLS()}, keys
	return nil
}

// checkFlags checks the syntax of args without applying any flag, and returns the value of each
// flag in args by name. For -help, it prints the usage and returns flag.ErrHelp.
func checkFlags(flags *flag.FlagSet, args []string) (given map[string]string, err error) {
	dry := flag.NewFlagSet(flags.Name(), flag.ContinueOnError)
	dry.SetOutput(io.Discard)
	values := map[string]string{}
	flags.VisitAll(func(f *flag.Flag) {
		record := func(value string) error {
			values[f.Name] = value
			return nil
		}
		if b, ok := f.Value.(interface{ IsBoolFlag() bool }); ok && b.IsBoolFlag() {
			dry.BoolFunc(f.Name, "", record)
		} else {
			dry.Func(f.Name, "", record)
		}
	})
	switch err := dry.Parse(args); {
	case errors.Is(err, flag.ErrHelp):
		flags.SetOutput(os.Stderr)
		flags.Usage()
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("%w; %w", err, ErrUsage)
	case dry.NArg() > 0:
		return nil, fmt.Errorf("unexpected argument %q: there are only flags; %w", withoutPassword(dry.Arg(0)), ErrUsage)
	}
	return values, nil
}

package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/examples/internal/launch"
	"github.com/troupe-go/troupe/telemetry/otel/otlp"
)

// The roles of the nodes.
const (
	roleEndpoint = "endpoint"
	roleEntity   = "entity"
)

// options are the parsed command line flags.
type options struct {
	// role is the role of the single node to run. If it is empty, the launcher starts all five
	// nodes.
	role string
	name string
	// listen, http and seeds are the cluster addresses, the HTTP addresses and the seed addresses.
	// listen has one entry for each node to start, and http has one for each node that serves HTTP.
	listen, http, seeds []string
	data, takeOverFrom  string
	dashboard           string // address of the dashboard; empty disables it
	verifyReads         bool
	proofOfDeath        *bool // value of -proof-of-death; nil if the flag is absent
	askTimeout, drain   time.Duration
	stopBudget          time.Duration
	level               string // name of the log level, a key of the map levels
	trust               trust
	discovery           discovery
	// settings holds the contents of the -config file and the TROUPE_ variables. For a setting that
	// has a flag, use the flag's field instead, because options.load merges the two there.
	settings settings
	// supervised is set if a parent process controls this node. The node then ignores interrupts,
	// and leaves the cluster when its standard input closes.
	supervised bool
}

// settings is the structure of the -config file: the settings of every Troupe service, and one more
// section.
type settings struct {
	troupe.Settings
	// Traces configures the export of request spans to an OpenTelemetry collector.
	Traces otlp.Config
}

// Default values of the flags.
const (
	defaultListen = "127.0.0.1:2551,127.0.0.1:2552,127.0.0.1:2553,127.0.0.1:2554,127.0.0.1:2555"
	defaultHTTP   = "127.0.0.1:8082,127.0.0.1:8083"
	defaultSeeds  = "127.0.0.1:2551,127.0.0.1:2552,127.0.0.1:2553"
	defaultData   = "artifactstate.db"
	defaultBoard  = "127.0.0.1:8558"
)

// levels maps each value of the -log flag to its log level.
var levels = map[string]slog.Level{
	"trace": slog.LevelDebug - 4, "debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError,
	"fatal": slog.LevelError + 4, "panic": slog.LevelError + 4, "disabled": math.MaxInt,
}

// tokenVariable names the environment variable that holds the dashboard's token.
const tokenVariable = launch.TokenVariable

const usage = `artifactstate keeps two facts about every pair of user and artifact, in a cluster.

  artifactstate                       starts five processes: three entity nodes, two endpoints
  artifactstate -node entity ...      starts one node that keeps entities
  artifactstate -node endpoint ...    starts one node that serves HTTP

The TROUPE_ variables of docs/operate/configuration.md apply in all three cases; flags win over them.

`

// errUsage marks a command-line error that the flag package has already printed, together with the
// usage.
var errUsage = errors.New("see the usage")

// parseOptions parses the command line. It prints errors and usage to stderr.
func parseOptions(args []string, stderr io.Writer) (options, error) {
	flags := flag.NewFlagSet("artifactstate", flag.ContinueOnError)
	flags.SetOutput(stderr)
	flags.Usage = func() {
		_, _ = io.WriteString(stderr, usage)
		flags.PrintDefaults()
	}
	var o options
	flags.StringVar(&o.role, "node", "", "run a single node of this role: endpoint or entity (all five processes by default)")
	flags.StringVar(&o.name, "name", "", "name of the node in its log (its role and address by default)")
	listen := flags.String("listen", "",
		"address in the cluster, host:port; for all five: the three entity nodes', then the two endpoints', with commas\n"+
			"(default "+defaultListen+"; for a single node the first of them)")
	web := flags.String("http", "",
		"address to serve HTTP on, host:port; for all five: the two endpoints', with a comma\n"+
			"(default "+defaultHTTP+"; for a single endpoint the first of them, for an entity node none)")
	seeds := flags.String("seeds", "",
		"addresses of the nodes to join through, with commas; the first of them may form a cluster alone\n"+
			"(default the entity nodes: "+defaultSeeds+")")
	o.discovery.define(flags)
	flags.StringVar(&o.data, "data", defaultData,
		"where entities are stored: an SQLite file, which the entity nodes of one machine share, or the URL of a database, which nodes\n"+
			"anywhere share: postgres://host/database (keep its password in PGPASSWORD) or cassandra://host1,host2/keyspace")
	flags.StringVar(&o.takeOverFrom, "take-over-from", "",
		"take the data over from the cluster of this name, once none of its nodes runs any more")
	flags.BoolVar(&o.verifyReads, "verify-reads", false,
		"entity nodes ask the journal whether they still own an entity before they answer a question")
	flags.DurationVar(&o.askTimeout, "ask-timeout", 3*time.Second, "how long an endpoint waits for an entity before it answers 503")
	flags.DurationVar(&o.drain, "drain", time.Second, "how long a leaving endpoint keeps answering after it has reported that it isn't ready")
	flags.DurationVar(&o.stopBudget, "stop-budget", 0, "time that a single node has for a stop; keep it below the grace period of its process")
	flags.BoolFunc("proof-of-death", "replace a killed node at once (default true on Linux)", o.setProofOfDeath)
	flags.StringVar(&o.dashboard, "dashboard", "",
		"address to serve the dashboard on, host:port, or none; a single node takes the token from $"+tokenVariable+"\n"+
			"(default "+defaultBoard+" on the first endpoint of all five; for a single node none)")
	o.trust.define(flags)
	file := flags.String("config", "", "file with settings of a single node, see docs/operate/configuration.md; flags win over it")
	level := flags.String("log", "info", "lowest level that is logged: debug, info, warn or error")
	flags.BoolVar(&o.supervised, "supervised", false, "leave when standard input ends, and leave interrupts to the parent process")
	if err := flags.Parse(args); err != nil {
		return o, errors.Join(err, errUsage)
	}
	if flags.NArg() > 0 {
		return o, fmt.Errorf("what is %q? There are only flags; see -help", flags.Arg(0))
	}
	o.level = strings.ToLower(*level)
	if _, known := levels[o.level]; !known {
		return o, fmt.Errorf("-log %q: choose debug, info, warn or error", *level)
	}
	if err := o.load(*file, flags); err != nil {
		return o, err
	}
	if err := o.validate(); err != nil {
		return o, err
	}
	if _, err := o.trust.settings(); err != nil {
		return o, err
	}
	if o.role == "" {
		o.dashboard = cmp.Or(o.dashboard, defaultBoard)
	}
	if o.dashboard == "none" {
		o.dashboard = ""
	}
	if o.settings.Management.Socket != "" && o.dashboard == "" && !o.supervised { // the launcher gives the socket to one node
		return o, errors.New("management.socket (TROUPE_MANAGEMENT_SOCKET) works only on a node with -dashboard")
	}
	return o, o.addresses(*listen, *web, *seeds)
}

func (o *options) setProofOfDeath(text string) error {
	on, err := strconv.ParseBool(text)
	o.proofOfDeath = &on
	return err
}

// validate checks the durations, and the flags that depend on the role.
func (o *options) validate() error {
	if o.askTimeout <= 0 {
		return fmt.Errorf("-ask-timeout %v: it must be greater than zero", o.askTimeout)
	}
	if o.drain < 0 || o.drain > time.Minute {
		return fmt.Errorf("-drain %v: choose 0 to 1m", o.drain)
	}
	if o.stopBudget < 0 {
		return fmt.Errorf("-stop-budget %v: it must not be negative", o.stopBudget)
	}
	if o.stopBudget > 0 && o.role == "" {
		return errors.New("-stop-budget is for a single node")
	}
	if data := strings.TrimSpace(o.data); o.role != roleEndpoint && (strings.Trim(data, `"' `) == "" || data[0] == '-') {
		return errors.New("-data has no value: name a database or a file, or leave it out to use " + defaultData)
	}
	if o.role == roleEndpoint && (o.takeOverFrom != "" || o.verifyReads) {
		return errors.New("-take-over-from and -verify-reads are for entity nodes, which have the data")
	}
	return nil
}

// addresses parses and validates the values of -listen, -http and -seeds, applies the defaults for
// the node's role, and stores the results in o.
func (o *options) addresses(listen, web, seeds string) error {
	wantListen, wantHTTP := 5, 2
	switch o.role {
	case "":
		o.listen, o.http = split(cmp.Or(listen, defaultListen)), split(cmp.Or(web, defaultHTTP))
	case roleEndpoint:
		wantListen, wantHTTP = 1, 1
		o.listen, o.http = split(cmp.Or(listen, split(defaultListen)[0])), split(cmp.Or(web, split(defaultHTTP)[0]))
	case roleEntity:
		wantListen, wantHTTP = 1, len(split(web))
		o.listen, o.http = split(cmp.Or(listen, split(defaultListen)[0])), split(web)
	default:
		return fmt.Errorf("-node %q: choose %s or %s", o.role, roleEndpoint, roleEntity)
	}
	o.seeds = split(seeds)
	discovers := len(o.discovery.sources) > 0 || o.settings.Cluster.Bootstrap != nil
	switch {
	case discovers && (len(o.seeds) > 0 || o.role == ""):
		return errors.New("-discover is for a single node, and replaces -seeds")
	case len(o.listen) != wantListen:
		return fmt.Errorf("-listen has %d addresses and needs %d", len(o.listen), wantListen)
	case len(o.http) != wantHTTP || wantHTTP > 2:
		return fmt.Errorf("-http has %d addresses and needs %d", len(o.http), min(wantHTTP, 1+wantListen/5))
	case len(o.seeds) == 0 && o.role == "":
		o.seeds = o.listen[:3]
	case len(o.seeds) == 0 && !discovers:
		o.seeds = split(defaultSeeds)
	}
	for _, list := range []struct {
		flag      string
		addresses []string
	}{{"-listen", o.listen}, {"-http", o.http}, {"-seeds", o.seeds}, {"-dashboard", split(o.dashboard)}} {
		for _, a := range list.addresses {
			if _, _, err := net.SplitHostPort(a); err != nil {
				return fmt.Errorf("%s %q: write it as host:port", list.flag, a)
			}
		}
	}
	return nil
}

// split splits a comma-separated list and trims its items. It returns nil if s is empty.
func split(s string) []string {
	if s == "" {
		return nil
	}
	parts := strings.Split(s, ",")
	for i := range parts {
		parts[i] = strings.TrimSpace(parts[i])
	}
	return parts
}

package node

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/transport"
)

// Flags are the command line flags of a node. The zero value is a node
// that forms a cluster alone.
type Flags struct {
	// Cluster is the name of the cluster.
	Cluster string
	// Listen is the address that the node binds, and Advertise is the address that other nodes
	// dial. See [cluster.Config].
	Listen, Advertise string
	// Seeds is a comma-separated list of the seed nodes' addresses.
	Seeds string
	// Secret is the path of the file with the cluster's shared secret. TLS is a comma-separated
	// list of three PEM files: the certificate, its key and the trusted authorities.
	Secret, TLS string
	// Plaintext turns off the encryption between nodes that both set it. It requires Secret.
	Plaintext bool
	// Quiet limits the log to warnings and errors.
	Quiet bool
}

// Define adds the flags to the set, with the current values as defaults.
func (f *Flags) Define(set *flag.FlagSet) {
	set.StringVar(&f.Cluster, "cluster", f.Cluster, "name of the cluster")
	set.StringVar(&f.Listen, "listen", f.Listen, "host:port to listen on; port 0 is a free one")
	set.StringVar(&f.Advertise, "advertise", f.Advertise, "host:port by which others know this node, if it differs from -listen")
	set.StringVar(&f.Seeds, "seeds", f.Seeds,
		"host:port of the nodes to join through, with commas; every node lists the same, and only the first forms a cluster; default: this node")
	set.StringVar(&f.Secret, "secret", f.Secret, "file with a secret that all nodes share, to authenticate each other and encrypt their traffic")
	set.BoolVar(&f.Plaintext, "plaintext", f.Plaintext, "with -secret: don't encrypt between nodes that both have this flag")
	set.StringVar(&f.TLS, "tls", f.TLS, "encrypt: PEM files of the node's certificate, its key and the trusted authorities, with commas")
	set.BoolVar(&f.Quiet, "quiet", f.Quiet, "log warnings and errors only")
}

// Runner returns a runner for the node that the flags describe. It reads the secret and TLS files.
// An error names the flag that is wrong.
func (f *Flags) Runner() (cluster.Runner, error) {
	r := cluster.Runner{
		Name: f.Cluster, Signals: true, RestartAfter: 2 * time.Second,
		Cluster: cluster.Config{Listen: f.Listen, Advertise: f.Advertise, Seeds: split(f.Seeds)},
	}
	r.Cluster.Remote.Plaintext = f.Plaintext
	if f.Plaintext && f.Secret == "" {
		return r, errors.New("-plaintext is for clusters with a -secret: without one anybody could join")
	}
	if f.Secret != "" {
		secret, err := remote.ReadSecret(f.Secret)
		if err != nil {
			return r, fmt.Errorf("-secret: %w", err)
		}
		r.Cluster.Remote.Secrets = []remote.Secret{secret}
	}
	if f.TLS != "" {
		files := split(f.TLS)
		if len(files) != 3 {
			return r, fmt.Errorf("-tls names %d files and needs three: certificate, key, authorities", len(files))
		}
		keys, err := transport.LoadKeys(files[0], files[1], files[2])
		if err != nil {
			return r, fmt.Errorf("-tls: %w", err)
		}
		r.Cluster.Remote.Transport = &transport.TCP{TLS: keys.TLS()}
	}
	if f.Quiet {
		log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
		r.System = actor.Config{Logger: log}
	}
	return r, nil
}

func split(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
}

// Main runs the node and then exits the process. The exit code is 0 if the node left the cluster
// gracefully, for example after Ctrl-C; see [cluster.ExitCode] for the other codes.
func Main(r cluster.Runner) {
	err := r.Run(context.Background())
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(cluster.ExitCode(err))
}

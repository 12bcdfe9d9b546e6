package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"runtime"
	"time"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/ops/setting"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/remote"
)

// nodeOptions holds the flags that configure the node of "troupe lighthouse". They override the
// configuration file and the environment variables.
type nodeOptions struct {
	config, cluster, listen, advertise, seeds, secret, management string
	plaintext, plaintextIsSet                                     bool
}

// nodeFlags names the flags of "troupe lighthouse", which are stored in [nodeOptions].
const nodeFlags = "config cluster listen advertise seeds secret plaintext management"

// define adds the named flag of "troupe lighthouse" to fs, and binds it to a field of o.
func (o *nodeOptions) define(fs *flag.FlagSet, name string) {
	switch name {
	case "config":
		fs.StringVar(&o.config, name, o.config, "`file` with settings, as for every node; environment variables also apply")
	case "cluster":
		fs.StringVar(&o.cluster, name, o.cluster, "`name` of the cluster, the same on all nodes; cluster by default")
	case "listen":
		fs.StringVar(&o.listen, name, o.listen, "`address` to listen on for other nodes; 127.0.0.1:2551 by default")
	case "advertise":
		fs.StringVar(&o.advertise, name, o.advertise, "`address` at which other nodes reach this node, if it differs from -listen")
	case "seeds":
		fs.StringVar(&o.seeds, name, o.seeds, "`addresses` of the seed nodes, comma-separated and the same on all nodes; this node alone by default")
	case "secret":
		fs.StringVar(&o.secret, name, o.secret, "`file` with the secret that all nodes share, to authenticate each other and encrypt their traffic")
	case "plaintext":
		fs.Var((*setting.BoolFlag)(&o.plaintext), name, "don't encrypt with the secret between nodes that both have this flag, for example inside a service mesh")
	case "management":
		fs.StringVar(&o.management, name, o.management, "`address` of the management server, for operators and cluster bootstrap; 127.0.0.1:8558 by default, or none to disable it")
	}
}

// lighthouse runs a member on which nothing else runs, so that others can join through it.
func lighthouse(c *call, _ []string) error {
	node, err := c.lighthouse()
	if err == nil {
		err = node.Run(context.Background())
	}
	if err != nil {
		return exit{cluster.ExitCode(err), err}
	}
	return nil
}

// lighthouse returns the runner of a lighthouse node, configured from the configuration file, the
// environment variables and the flags.
func (c *call) lighthouse() (cluster.Runner, error) {
	var s config.Config
	s.Cluster.Listen, s.Cluster.Roles = "127.0.0.1:2551", []string{"lighthouse"}
	// A lighthouse monitors other members, so without the setting it would prevent their proof.
	s.Cluster.ProofOfDeath = runtime.GOOS == "linux"
	if err := (config.Loader{Warn: c.warn}).Load(c.nodeOptions.config, &s); err != nil {
		return cluster.Runner{}, problems{err}
	}
	s.Cluster.Name = cmp.Or(setting.Trim(c.cluster), s.Cluster.Name, "cluster")
	s.Cluster.Listen, s.Cluster.Advertise = cmp.Or(setting.Address(c.listen), s.Cluster.Listen), cmp.Or(setting.Address(c.advertise), s.Cluster.Advertise)
	if c.seeds != "" {
		s.Cluster.Seeds, s.Cluster.Bootstrap = setting.Addresses(c.seeds), nil
	}
	if c.plaintextIsSet {
		s.Cluster.Remote.Plaintext = c.plaintext
	}
	if c.secret != "" {
		secret, err := remote.ReadSecret(c.secret)
		if err != nil {
			return cluster.Runner{}, fmt.Errorf("-secret: %w", err)
		}
		s.Cluster.Remote.Secrets = []remote.Secret{secret}
	}
	tokenSource := c.tokenSource
	if c.token == "" && s.Management.Token != "" {
		tokenSource = "" // the token comes from the configuration
	}
	s.Management.Listen, s.Management.Token = cmp.Or(setting.Trim(c.management), s.Management.Listen), cmp.Or(c.token, s.Management.Token)
	return cluster.Runner{
		Name: s.Cluster.Name, System: s.System, Cluster: s.Cluster, Signals: true, RestartAfter: 2 * time.Second,
		Open: func(_ context.Context, cl *cluster.Cluster) error {
			if s.Management.Listen == "none" {
				return nil
			}
			if err := component.SetService(cl.System(), component.Service{TokenSource: tokenSource}); err != nil {
				return err
			}
			_, err := management.Start(cl, s.Management)
			return setting.NameToken(err, tokenSource)
		},
		Up: func(_ context.Context, cl *cluster.Cluster) error {
			_, err := fmt.Fprintf(c.out, "lighthouse of cluster %s at %s\n", cl.Name(), cl.Self().Addr)
			return err
		},
	}, nil
}

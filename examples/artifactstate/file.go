package main

import (
	"cmp"
	"errors"
	"strings"

	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/remote"
)

// load reads a configuration file and the environment into o.settings. The addresses and
// authentication settings found there become the defaults of the corresponding flags. listen and
// seeds point to the values of -listen and -seeds, and are filled in if they are empty.
func (o *options) load(file string, listen, seeds *string) error {
	if o.role == "" {
		return errors.New("-config is for a single node")
	}
	if err := config.Load(file, &o.settings); err != nil {
		return err
	}
	c, m := &o.settings.Cluster, &o.settings.Management
	if len(o.discovery.sources) > 0 || *seeds != "" { // -discover and -seeds override the file
		c.Bootstrap, c.Seeds = nil, nil
	}
	if c.Bootstrap != nil && c.Name == "" {
		return errors.New("cluster.bootstrap needs cluster.name, which tells the data of this cluster from that of others")
	}
	*listen, *seeds = cmp.Or(*listen, c.Listen), cmp.Or(*seeds, strings.Join(c.Seeds, ","))
	o.dashboard, o.trust.file = cmp.Or(o.dashboard, m.Listen), c.Remote
	c.Listen, c.Seeds, c.Remote, m.Listen = "", nil, remote.Config{}, ""
	return nil
}

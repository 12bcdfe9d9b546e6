package cluster

import (
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// zoneGiveUpAfter is how long remoting waits for a node before it declares it gone permanently, in a
// cluster with zones: a zone that is cut off for a day must be able to come back.
const zoneGiveUpAfter = 24 * time.Hour

// zoned reports whether the configuration uses zones.
func (c Config) zoned() bool { return c.Zone != "" || len(c.OtherZones) > 0 }

// Scope returns the name of the cluster, followed by a dot and the zone if this node has one.
// Use it to name what exists once in each zone, such as a lease.
func (c *Cluster) Scope() string { return c.cfg.scope(c.name) }

func (c Config) scope(name string) string {
	if c.Zone == "" {
		return name
	}
	return name + "." + c.Zone
}

func (c Config) zoneTable(self membership.Node) membership.ZoneConfig {
	return membership.ZoneConfig{Self: self, Zone: c.Zone, Contacts: c.OtherZones}
}

func (c *Cluster) emptyView() membership.View {
	return membership.ViewOf(membership.State{}, c.self).WithZones(c.cfg.Zone, nil)
}

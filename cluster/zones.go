package cluster

import (
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip"
)

// zoneGiveUpAfter is the default of remote.Config.GiveUpAfter in a cluster with zones: how long a
// peer may leave system messages unacknowledged before it is quarantined. It lets a zone that was
// cut off for up to a day reconnect.
const zoneGiveUpAfter = 24 * time.Hour

// zoned reports whether the configuration uses zones.
func (c Config) zoned() bool { return c.Zone != "" || len(c.OtherZones) > 0 }

// Scope returns the name of the cluster, followed by a dot and the zone if this node has one. Use
// it to name resources that exist once in each zone, such as a lease.
func (c *Cluster) Scope() string { return c.cfg.scope(c.name) }

func (c Config) scope(name string) string {
	if c.Zone == "" {
		return name
	}
	return name + "." + c.Zone
}

func (c Config) zoneTable(self membership.Node) gossip.ZoneConfig {
	return gossip.ZoneConfig{Self: self, Zone: c.Zone, Contacts: c.OtherZones}
}

func (c *Cluster) emptyView() membership.View {
	return membership.ViewOf(membership.State{}, c.self).WithZones(c.cfg.Zone, nil)
}

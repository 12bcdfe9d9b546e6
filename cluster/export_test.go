package cluster

import (
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip"
)

// DownTogether does what the member that decides for a side does: it declares several
// members dead, itself among them.
func DownTogether(by *Cluster, who ...*Cluster) {
	var nodes []membership.Node
	for _, c := range who {
		nodes = append(nodes, c.self)
	}
	by.daemon.Tell(gossip.DownNodes{Nodes: nodes})
}

// TellDaemon delivers a message to the daemon of c, as if another node had sent it.
func TellDaemon(c *Cluster, message any) { c.daemon.Tell(message) }
